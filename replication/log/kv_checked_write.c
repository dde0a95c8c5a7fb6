/* Writing the checked store. A write looks its place up as a read does: beside a damaged key it could put a row where
 * no search finds it, and over a damaged row it could hide that another one is gone. */
#include "replication/log/kv_checked_run.h"
#include "replication/log/rows.h"

static bool has_letter(struct slice key, char letter)
{
    return key.n >= KEY_HEAD_BYTES && key.p[4] == (uint8_t)letter;
}

static void end_pending(struct kv_checked *s)
{
    if (s->pending.value == NULL) {
        return;
    }
    const uint32_t crc = checked_seal(&s->pending);
    if (s->pending.is_state) {
        s->change += row_digest_of(crc);
    }
    s->pending.value = NULL;
}

uint32_t kv_checked_take_change(struct kv_checked *s)
{
    end_pending(s);
    const uint32_t change = s->change;
    s->change = 0;
    return change;
}

/* The row at the cursor is about to be replaced or deleted. Only of the state's rows the value matters then. */
static enum err take_old(struct checked_txn *t, struct kv_cursor *c, const struct stored_row *r)
{
    uint32_t crc;
    const bool has_trailer = checked_has_trailer(t, r->key);
    checked_watch_report(t, r->key, r);
    if (!has_letter(r->key, 'S')) {
        if (has_letter(r->key, 'Q')) {
            damage_forget_body(&t->store->damage, r->key);
        }
        if (!has_trailer || row_key_is_sound(r)) {
            return OK;
        }
        return checked_fail_at(t, c, r);
    }
    if (!has_trailer) {
        t->store->change -= row_digest(key_without_replica(r->key), r->bytes);
        return OK;
    }
    if (!row_trailer_matches(r, &crc)) {
        return checked_fail_at(t, c, r);
    }
    t->store->change -= row_digest_of(crc);
    return OK;
}

/* ERR_NOTFOUND: the key has no row. */
static enum err begin_write(struct checked_txn *t, struct slice key)
{
    struct stored_row old;
    end_pending(t->store);
    t->writes++;
    TRY(checked_find(t, key, &old));
    return take_old(t, t->own, &old);
}

enum err checked_reserve(struct kv_txn *base, struct slice key, size_t value_n, uint8_t **out_p)
{
    struct checked_txn *t = checked_txn_of(base);
    struct checked_pending p = {
        .value_n = value_n, .has_trailer = checked_has_trailer(t, key), .is_state = has_letter(key, 'S')};
    bool found;
    if (key.n < KEY_HEAD_BYTES) {
        return ERR_INVAL;
    }
    if (p.has_trailer || p.is_state) {
        p.replica = get_be32(key.p);
        p.key_crc = row_key_crc(key_without_replica(key));
    }
    TRY(row_optional(begin_write(t, key), &found));
    if (!found) {
        checked_watch_report(t, key, NULL);
    }
    TRY(checked_result(t, key,
                       kv_cursor_reserve(t->own, key, value_n + (p.has_trailer ? ROW_TRAILER_BYTES : 0), &p.value)));
    if (p.has_trailer || p.is_state) {
        t->store->pending = p;
    }
    *out_p = p.value;
    return OK;
}

enum err checked_put(struct kv_txn *base, struct slice key, struct slice value)
{
    uint8_t *p;
    TRY(checked_reserve(base, key, value.n, &p));
    if (value.n > 0) {
        memmove(p, value.p, value.n);
    }
    end_pending(checked_txn_of(base)->store);
    return OK;
}

enum err kv_checked_put_damaged(struct kv_txn *base, struct slice key)
{
    uint8_t trailer[ROW_TRAILER_BYTES];
    if (kv_checked_of(base->kv) == NULL || !checked_has_trailer(checked_txn_of(base), key)) {
        return ERR_UNSUPPORTED;
    }
    struct checked_txn *t = checked_txn_of(base);
    end_pending(t->store);
    t->writes++;
    row_trailer_make(trailer, key, slice_str("damaged"));
    return kv_put(t->inner, key, slice_make(trailer, sizeof(trailer)));
}

enum err checked_del(struct kv_txn *base, struct slice key)
{
    struct checked_txn *t = checked_txn_of(base);
    TRY(begin_write(t, key));
    return checked_result(t, key, kv_cursor_del(t->own));
}

/* A write may have moved the bytes of the cursor's row. */
static enum err row_refresh(struct checked_cursor *c)
{
    bool found;
    TRY(row_optional(kv_cursor_next(c->inner, &c->at.key, &c->at.bytes), &found));
    return kv_cursor_prev(c->inner, &c->at.key, &c->at.bytes);
}

enum err checked_cursor_del(struct kv_cursor *base)
{
    struct checked_cursor *c = (struct checked_cursor *)(void *)base;
    struct checked_txn *t = checked_txn_of(base->txn);
    end_pending(t->store);
    if (t->failed) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (c->writes != t->writes) {
        TRY(checked_result(t, slice_make(c->head, sizeof(c->head)), row_refresh(c)));
    }
    TRY(take_old(t, c->inner, &c->at));
    t->writes++;
    return checked_result(t, slice_make(c->head, sizeof(c->head)), kv_cursor_del(c->inner));
}
