/* Reading the checked store.
 *
 * A search that meets a damaged key goes the wrong way, and ends beside that key. One that a damaged branch page leads
 * astray ends between two rows that are both smaller or both larger. So a key is absent if the rows on both sides of
 * the search's end have sound keys, and it lies between them. A chunk's checksum would cost a page from the disk, so
 * its key counts as sound if it is in order with the row beyond it: then it cannot have misled the search. */
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/plant.h"
#include "replication/log/kv_checked_run.h"
#include "replication/log/rows.h"

#define PAGE_BYTES 4096

enum direction { BACKWARD = -1, FORWARD = 1 };

/* --- damage --- */

struct kv_checked *kv_checked_of(struct kv *kv)
{
    if (kv->ops->get == checked_get) {
        return (struct kv_checked *)(void *)kv;
    }
    return NULL;
}

enum err checked_fail(struct checked_txn *t, enum damage_kind kind, struct slice key, struct slice near)
{
    t->noted += damage_note(&t->store->damage, kind, key, near);
    if (t->write && !t->failed) {
        t->failed = true;
        t->store->refused++;
    }
    return ERR_HERE(ERR_CORRUPT);
}

enum err checked_result(struct checked_txn *t, struct slice key, enum err e)
{
    if (e == ERR_CORRUPT && !t->is_noted) {
        return checked_fail(t, DAMAGE_STRUCTURE, key, key);
    }
    t->is_noted = false;
    return e;
}

enum err checked_fail_at(struct checked_txn *t, struct kv_cursor *c, const struct stored_row *r)
{
    struct stored_row before = *r;
    struct stored_row same;
    const enum err e = kv_cursor_prev(c, &before.key, &before.bytes);
    if (e == OK) {
        enum err ignored = kv_cursor_next(c, &same.key, &same.bytes);
        (void)ignored; /* the caller gets an error anyway */
    } else if (e == ERR_NOTFOUND) {
        before.key = key_before_all();
    }
    return checked_fail(t, DAMAGE_ROW, r->key, before.key);
}

static void report_count(struct kv_checked *s, struct kv_txn *t, bool is_new)
{
    if (t->ops == s->base.ops) {
        checked_txn_of(t)->noted += is_new;
    } else {
        s->refused++; /* only the writer's transactions are wrapped */
    }
}

void kv_checked_report(struct kv_txn *t, enum damage_kind kind, struct slice key)
{
    struct kv_checked *s = kv_checked_of(t->kv);
    if (s != NULL) {
        report_count(s, t, damage_note(&s->damage, kind, key, key));
    }
}

void kv_checked_report_missing(struct kv_txn *t, struct slice key, uint32_t sound_chunks)
{
    struct kv_checked *s = kv_checked_of(t->kv);
    if (s != NULL) {
        report_count(s, t, damage_note_missing(&s->damage, key, sound_chunks));
    }
}

uint32_t kv_checked_skip(struct kv_txn *base, enum damage_state state)
{
    if (kv_checked_of(base->kv) == NULL) {
        return 0;
    }
    struct checked_txn *t = checked_txn_of(base);
    const uint32_t skipped = t->skipped;
    t->skips = state != DAMAGE_REPAIRING;
    t->skip_state = state;
    t->skipped = 0;
    return skipped;
}

static bool may_skip(const struct checked_txn *t, struct slice key)
{
    return t->skips && damage_is_at(&t->store->damage, key, t->skip_state);
}

bool kv_checked_skips(struct kv_txn *base, struct slice key)
{
    if (kv_checked_of(base->kv) == NULL || !may_skip(checked_txn_of(base), key)) {
        return false;
    }
    checked_txn_of(base)->skipped++;
    return true;
}

/* --- one row --- */

uint32_t checked_seal(const struct checked_pending *p)
{
    const uint32_t crc = crc32c(p->key_crc, p->value, p->value_n);
    if (p->has_trailer) {
        row_trailer_put(p->value + p->value_n, p->replica, p->key_crc, crc);
    }
    return crc;
}

static void seal_if_pending(const struct checked_txn *t, const struct stored_row *r)
{
    if (t->write && r->bytes.p == t->store->pending.value) {
        (void)checked_seal(&t->store->pending);
    }
}

/* False: the row is damaged. */
static bool value_of(const struct checked_txn *t, const struct stored_row *r, struct slice *out)
{
    uint32_t crc;
    if (!checked_has_trailer(t, r->key)) {
        *out = r->bytes;
        return true;
    }
    seal_if_pending(t, r);
    if (!row_trailer_matches(r, &crc) && !(planted(PLANT_ROWS_UNCHECKED) && r->bytes.n >= ROW_TRAILER_BYTES)) {
        return false;
    }
    *out = slice_make(r->bytes.p, r->bytes.n - ROW_TRAILER_BYTES);
    return true;
}

/* --- the rows around a key --- */

static enum err move(struct kv_cursor *c, enum direction way, struct stored_row *out)
{
    if (way == FORWARD) {
        return kv_cursor_next(c, &out->key, &out->bytes);
    }
    return kv_cursor_prev(c, &out->key, &out->bytes);
}

static bool follows(struct slice key, struct slice other, enum direction way)
{
    if (way == FORWARD) {
        return slice_cmp(key, other) > 0;
    }
    return slice_cmp(key, other) < 0;
}

/* Takes back a move from r, which may have found no row. */
static enum err move_back(struct kv_cursor *c, const struct stored_row *r, enum direction way, bool found)
{
    struct stored_row same;
    if (way == BACKWARD && !found) {
        return kv_cursor_seek(c, r->key, &same.key, &same.bytes);
    }
    return move(c, way == FORWARD ? BACKWARD : FORWARD, &same);
}

/* The key beside r, at which the cursor stands and stays. Empty: there is none. */
static enum err key_beside(struct kv_cursor *c, const struct stored_row *r, enum direction way, struct slice *out)
{
    struct stored_row other;
    bool found;
    TRY(row_optional(move(c, way, &other), &found));
    *out = found ? other.key : slice_make("", 0);
    return move_back(c, r, way, found);
}

/* Of a chunk and the row beyond it that are out of order, the other one is wrong if it is also out of order with the
 * row behind the chunk. Else the checksum decides, which does not cover the replica's number. */
static enum err chunk_key_check(const struct checked_txn *t, const struct kv_reached *at, bool *out_sound)
{
    const struct stored_row r = {at->key, at->value};
    struct slice beyond;
    struct slice behind;
    TRY(key_beside(at->cursor, &r, at->way, &beyond));
    *out_sound = beyond.n == 0 || follows(beyond, r.key, at->way) || may_skip(t, beyond);
    if (*out_sound) {
        return OK;
    }
    TRY(key_beside(at->cursor, &r, -at->way, &behind));
    *out_sound = behind.n >= KEY_REPLICA_BYTES &&
                 (!follows(beyond, behind, at->way) || (get_be32(behind.p) == get_be32(r.key.p) && row_is_sound(&r)));
    return OK;
}

/* A cursor finds a damaged key by itself when it gets the row, but not a chunk's, nor a row on the wrong side. */
enum err checked_key_check(void *ctx, const struct kv_reached *at, bool *out_sound)
{
    struct checked_txn *t = ctx;
    const struct stored_row r = {at->key, at->value};
    if (row_is_chunk(r.key)) {
        TRY(chunk_key_check(t, at, out_sound));
    } else {
        *out_sound = !checked_has_trailer(t, r.key) || row_key_is_sound(&r);
    }
    if (*out_sound && follows(at->from, r.key, at->way)) {
        t->is_noted = true;
        return checked_fail(t, DAMAGE_ROW, r.key, at->from);
    }
    if (!*out_sound && row_is_chunk(r.key) && !may_skip(t, r.key)) {
        t->is_noted = true;
        return checked_fail_at(t, at->cursor, &r);
    }
    return OK;
}

/* Whether the row at the cursor is in order with the one beyond it. The cursor stays. */
static enum err check_beyond(struct checked_txn *t, struct kv_cursor *c, const struct stored_row *r, enum direction way)
{
    struct stored_row beyond;
    bool found;
    TRY(checked_result(t, r->key, row_optional(move(c, way, &beyond), &found)));
    if (found && !follows(beyond.key, r->key, way) && !may_skip(t, beyond.key)) {
        return checked_fail(t, DAMAGE_ROW, r->key, beyond.key);
    }
    return checked_result(t, r->key, move_back(c, r, way, found));
}

/* The row at the cursor is the first one on that side of the absent key. */
static enum err check_side(struct checked_txn *t, struct kv_cursor *c, struct slice key, const struct stored_row *r,
                           enum direction side)
{
    if (checked_has_trailer(t, r->key)) {
        seal_if_pending(t, r);
        if (!row_key_is_sound(r) && !planted(PLANT_ROWS_UNCHECKED)) {
            if (may_skip(t, r->key)) {
                return OK;
            }
            return checked_fail_at(t, c, r);
        }
    }
    if (!follows(r->key, key, side)) {
        return checked_fail(t, DAMAGE_ROW, key, r->key);
    }
    if (row_is_chunk(r->key) && !row_same_body(r->key, key)) {
        return check_beyond(t, c, r, side);
    }
    return OK;
}

/* A chunk's checksum does not cover its replica's number. Only its place shows that it is not another replica's. */
static enum err check_hit(struct checked_txn *t, struct kv_cursor *c, const struct stored_row *r)
{
    if (!row_is_chunk(r->key)) {
        return OK;
    }
    TRY(check_beyond(t, c, r, FORWARD));
    return check_beyond(t, c, r, BACKWARD);
}

struct place {
    struct stored_row at; /* the first row from the key on, */
    bool found;           /* if there is one */
    bool is_key;
    bool has_before; /* it is not the key's, and the cursor stands at the row before the key */
};

static enum err locate(struct checked_txn *t, struct kv_cursor *c, struct slice key, struct place *out)
{
    struct stored_row before;
    if (t->failed) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(checked_result(t, key, row_optional(kv_cursor_seek(c, key, &out->at.key, &out->at.bytes), &out->found)));
    out->is_key = out->found && slice_eq(out->at.key, key);
    if (out->is_key) {
        return check_hit(t, c, &out->at);
    }
    if (out->found) {
        TRY(check_side(t, c, key, &out->at, FORWARD));
    }
    TRY(checked_result(t, key, row_optional(move(c, BACKWARD, &before), &out->has_before)));
    if (out->has_before) {
        return check_side(t, c, key, &before, BACKWARD);
    }
    return OK;
}

enum err checked_find(struct checked_txn *t, struct slice key, struct stored_row *out)
{
    struct place p;
    if (t->own == NULL) {
        TRY(kv_cursor_open(t->inner, &t->own));
    }
    TRY(locate(t, t->own, key, &p));
    if (!p.is_key) {
        return ERR_NOTFOUND;
    }
    *out = p.at;
    return OK;
}

enum err checked_get(struct kv_txn *base, struct slice key, struct slice *out_value)
{
    struct checked_txn *t = checked_txn_of(base);
    struct stored_row r;
    TRY(checked_find(t, key, &r));
    if (value_of(t, &r, out_value)) {
        return OK;
    }
    return checked_fail_at(t, t->own, &r);
}

/* --- cursors --- */

static struct checked_cursor *checked_cursor_of(struct kv_cursor *c)
{
    return (struct checked_cursor *)(void *)c;
}

enum err checked_cursor_open(struct kv_txn *base, struct kv_cursor **out)
{
    struct checked_cursor *c = mem_alloc(sizeof(*c));
    TRY_ALLOC(c);
    *c = (struct checked_cursor){.base = {.ops = base->ops, .txn = base}};
    enum err e = kv_cursor_open(checked_txn_of(base)->inner, &c->inner);
    if (e != OK) {
        mem_free(c);
        return e;
    }
    *out = &c->base;
    return OK;
}

void checked_cursor_close(struct kv_cursor *base)
{
    kv_cursor_close(checked_cursor_of(base)->inner);
    mem_free(base);
}

void checked_prefetch(struct kv_cursor *base, size_t pairs)
{
    kv_cursor_prefetch(checked_cursor_of(base)->inner, pairs);
}

void checked_within(struct kv_cursor *base, struct slice prefix)
{
    checked_cursor_of(base)->within = prefix;
}

/* A damaged row that only ends a walk must not make it fail: it may be another account's. */
static bool is_outside(const struct checked_cursor *c, const struct stored_row *r)
{
    return c->within.n > 0 && !slice_eq(slice_sub(r->key, 0, c->within.n), c->within) && row_key_is_sound(r);
}

/* Sound rows of one page are in order. Those of two may not be, if a page is an older one or another place's. A walk
 * ends at a chunk of another replica, so that has to be in its place. */
static enum err check_step(struct checked_txn *t, struct checked_cursor *c, const struct stored_row *r,
                           enum direction way, bool is_proven)
{
    if (c->at.key.n == 0 || (is_proven && ((uintptr_t)r->key.p ^ (uintptr_t)c->at.key.p) < PAGE_BYTES &&
                             !row_is_chunk(slice_make(c->head, c->at.key.n)))) {
        return OK;
    }
    if (c->writes == t->writes && !follows(r->key, c->at.key, way)) {
        return checked_fail(t, DAMAGE_ROW, r->key, c->at.key);
    }
    if (row_is_chunk(r->key) && memcmp(r->key.p, c->head, KEY_HEAD_BYTES) != 0) {
        return check_beyond(t, c->inner, r, way);
    }
    return OK;
}

/* The wrapped cursor has moved, with the result e, to the row that *io_key and *io_value have. */
static enum err arrive(struct checked_cursor *c, enum err e, enum direction way, struct slice *io_key,
                       struct slice *io_value)
{
    struct checked_txn *t = checked_txn_of(c->base.txn);
    struct stored_row r = {.key.n = 0};
    struct slice value;
    c->at_is_plain = false;
    if (e == OK) {
        r = (struct stored_row){*io_key, *io_value};
        io_value->n = 0; /* nothing unchecked is left there after an error */
    }
    while (e == OK && !value_of(t, &r, &value)) {
        if (is_outside(c, &r)) {
            value = slice_sub(r.bytes, 0, 0);
            break;
        }
        if (!may_skip(t, r.key)) {
            c->at.key.n = 0;
            return checked_fail_at(t, c->inner, &r);
        }
        t->skipped++;
        e = move(c->inner, way, &r);
    }
    if (e != OK) {
        c->at.key.n = 0;
        return checked_result(t, slice_make(c->head, sizeof(c->head)), e);
    }
    TRY(check_step(t, c, &r, way, value.n != r.bytes.n));
    c->at = r;
    c->writes = t->writes;
    if (r.key.n >= KEY_HEAD_BYTES) {
        memcpy(c->head, r.key.p, KEY_HEAD_BYTES);
    }
    c->at_is_plain = t->all && !t->write && value.n + ROW_TRAILER_BYTES == r.bytes.n;
    *io_key = r.key;
    *io_value = value;
    return OK;
}

enum err checked_seek(struct kv_cursor *base, struct slice key, struct slice *out_key, struct slice *out_value)
{
    struct checked_cursor *c = checked_cursor_of(base);
    struct place p;
    enum err e = OK;
    c->at.key.n = 0;
    c->at_is_plain = false;
    TRY(locate(checked_txn_of(base->txn), c->inner, key, &p));
    if (!p.is_key) {
        e = p.has_before ? move(c->inner, FORWARD, &p.at) : kv_cursor_seek(c->inner, key, &p.at.key, &p.at.bytes);
    }
    if (e == OK) {
        *out_key = p.at.key;
        *out_value = p.at.bytes;
    }
    return arrive(c, e, FORWARD, out_key, out_value);
}

/* The usual step of a scan needs no more than the checksum: a sound row lies in the page of the one before. */
static bool is_plain_step(const struct checked_cursor *c, struct slice key, struct slice bytes)
{
    return c->at_is_plain && ((uintptr_t)key.p ^ (uintptr_t)c->at.key.p) < PAGE_BYTES && key.p + key.n == bytes.p &&
           key.n >= KEY_HEAD_BYTES && bytes.n - ROW_TRAILER_BYTES < PAGE_BYTES && !row_is_chunk(key) &&
           row_is_sound_in_leaf(key, bytes);
}

enum err checked_next(struct kv_cursor *base, struct slice *out_key, struct slice *out_value)
{
    struct checked_cursor *c = checked_cursor_of(base);
    const enum err e = kv_cursor_next(c->inner, out_key, out_value);
    if (e != OK || !is_plain_step(c, *out_key, *out_value)) {
        return arrive(c, e, FORWARD, out_key, out_value);
    }
    c->at.key = *out_key;
    memcpy(c->head, out_key->p, KEY_HEAD_BYTES);
    out_value->n -= ROW_TRAILER_BYTES;
    return OK;
}

enum err checked_prev(struct kv_cursor *base, struct slice *out_key, struct slice *out_value)
{
    struct checked_cursor *c = checked_cursor_of(base);
    return arrive(c, kv_cursor_prev(c->inner, out_key, out_value), BACKWARD, out_key, out_value);
}
