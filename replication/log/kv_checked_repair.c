/* Finds a damaged row again, and replaces it. Both go around the checks, on the wrapped store. */
#include "replication/log/kv_checked_run.h"
#include "replication/log/rows.h"

#define REACH 4 /* rows on each side of a search's end */

/* Moves to the first of the rows around a key, rows[1]. At the store's start, rows[0] gets a key before all others.
 * *out_astray: the search has ended at a place where the key is not. */
static enum err window_begin(struct kv_cursor *c, struct slice key, struct stored_row rows[2], bool *out_astray)
{
    struct stored_row *out = &rows[1];
    bool found;
    TRY(row_optional(kv_cursor_seek(c, key, &out->key, &out->bytes), &found));
    *out_astray = found && slice_cmp(out->key, key) < 0;
    if (found && slice_eq(out->key, key)) { /* unlike a seek, a get does not go on into the next leaf */
        struct slice bytes;
        TRY(row_optional(kv_get(c->txn, key, &bytes), &found));
        *out_astray = !found;
    }
    for (size_t i = 0; i < REACH; i++) {
        bool more;
        TRY(row_optional(kv_cursor_prev(c, &out->key, &out->bytes), &more));
        if (!more) {
            rows[0].key = key_before_all();
            return kv_cursor_seek(c, rows[0].key, &out->key, &out->bytes);
        }
        *out_astray = *out_astray || (i == 0 && slice_cmp(out->key, key) >= 0);
    }
    return OK;
}

static uint32_t replica_of(struct slice key)
{
    if (key.n >= KEY_REPLICA_BYTES) {
        return get_be32(key.p);
    }
    return 0;
}

static bool is_damaged(const struct checked_txn *t, const struct stored_row *r)
{
    return (row_is_chunk(r->key) || checked_has_trailer(t, r->key)) && !row_is_sound(r);
}

/* rows[1] is the one in question; the others lie beside it, and rows[2] may be empty. Chunks are a replica's first
 * rows. */
static uint32_t replica_of_chunk_at(const struct stored_row rows[3])
{
    const bool goes_on =
        row_is_chunk(rows[0].key) && slice_cmp(key_without_replica(rows[0].key), key_without_replica(rows[1].key)) < 0;
    return replica_of(rows[goes_on ? 0 : 2].key);
}

/* A chunk of a wrong replica has a good checksum, and is known by its place alone. */
static bool is_misplaced(const struct stored_row rows[3])
{
    return row_is_chunk(rows[1].key) && rows[2].key.n > 0 && slice_cmp(rows[0].key, rows[2].key) < 0 &&
           replica_of(rows[1].key) != replica_of_chunk_at(rows) &&
           (slice_cmp(rows[0].key, rows[1].key) > 0 || slice_cmp(rows[1].key, rows[2].key) > 0);
}

static enum err finding_set(const struct stored_row rows[3], struct checked_finding *f)
{
    const struct stored_row *r = &rows[1];
    damage_key_set(&f->key, r->key);
    damage_key_set(&f->near, rows[0].key);
    damage_key_set(&f->after, rows[2].key.n > 0 ? rows[2].key : slice_make("", 0));
    f->replica = replica_of(r->key);
    if (is_misplaced(rows)) {
        f->replica = replica_of_chunk_at(rows);
    } else if (!row_key_is_sound(r) && f->replica != replica_of(rows[2].key) && f->replica != replica_of(rows[0].key)) {
        f->replica = replica_of(rows[0].key);
    }
    buf_reset(&f->bytes);
    return buf_append_slice(&f->bytes, slice_sub(r->bytes, 0, r->bytes.n <= ROW_BYTES_MAX ? r->bytes.n : 0));
}

static enum err examine_row(struct checked_txn *t, const struct damage *d, const struct stored_row rows[3],
                            struct checked_finding *f)
{
    const struct slice noted = damage_key_slice(&d->key);
    const struct slice key = slice_sub(rows[1].key, 0, KV_KEY_BYTES_MAX);
    if (slice_eq(damage_key_slice(&f->key), noted) || (!is_damaged(t, &rows[1]) && !is_misplaced(rows))) {
        return OK;
    }
    const bool is_own = slice_eq(key, noted) || row_same_body(key, noted);
    if (is_own || (f->key.n == 0 && !damage_is_at(&t->store->damage, key, DAMAGE_WAITING))) {
        return finding_set(rows, f);
    }
    return OK;
}

/* body: a chunk's key, or empty. The window goes on to REACH rows behind the last chunk of that body. */
static enum err examine_window(struct checked_txn *t, const struct damage *d, struct slice key, struct slice body,
                               struct checked_finding *f)
{
    struct stored_row rows[3] = {{.key.n = 0}};
    bool more;
    bool astray = false;
    bool explained = false;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t->inner, &c));
    TRY(row_optional(window_begin(c, key, rows, &astray), &more));
    for (size_t i = 0, last = 2 * (size_t)REACH; more && i <= last; i++) {
        if (i + REACH > last && row_same_body(rows[1].key, body)) {
            last = i + REACH;
        }
        rows[2] = (struct stored_row){.key.n = 0};
        TRY(row_optional(kv_cursor_next(c, &rows[2].key, &rows[2].bytes), &more));
        if (rows[0].key.n > 0) { /* a row is found again by the one before it */
            astray = astray || (more && i < last && slice_cmp(rows[1].key, rows[2].key) >= 0);
            explained = explained || damage_is_at(&t->store->damage, rows[1].key, DAMAGE_WAITING);
            TRY(examine_row(t, d, rows, f));
        }
        rows[0] = rows[1];
        rows[1] = rows[2];
    }
    f->disorder = f->disorder || (astray && !explained);
    return OK;
}

enum err kv_checked_examine(struct kv_txn *t, const struct damage *d, struct checked_finding *out)
{
    const struct slice none = slice_make("", 0);
    memset(out, 0, sizeof(*out));
    buf_init(&out->bytes, ROW_BYTES_MAX);
    TRY(examine_window(checked_txn_of(t), d, damage_key_slice(&d->near), none, out));
    TRY(examine_window(checked_txn_of(t), d, damage_key_slice(&d->key), none, out));
    if (!row_is_chunk(damage_key_slice(&d->key))) {
        return OK;
    }
    /* One note stands for all chunks of a body, and a search for a wrong chunk number may end far from its row. */
    struct damage_key first = d->key;
    put_be32(first.b + KEY_BODY_BYTES, 0);
    return examine_window(checked_txn_of(t), d, damage_key_slice(&first), damage_key_slice(&first), out);
}

/* --- changes --- */

static bool is_found(const struct stored_row *r, const struct checked_finding *f)
{
    return slice_eq(slice_sub(r->key, 0, KV_KEY_BYTES_MAX), damage_key_slice(&f->key)) &&
           (r->bytes.n > ROW_BYTES_MAX || slice_eq(r->bytes, buf_slice(&f->bytes)));
}

static enum err delete_found(struct kv_txn *t, const struct checked_finding *f)
{
    struct stored_row rows[2];
    struct stored_row *r = &rows[1];
    bool more;
    bool astray;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    TRY(row_optional(window_begin(c, damage_key_slice(&f->near), rows, &astray), &more));
    for (size_t i = 0; more && i <= 3 * (size_t)REACH; i++) {
        if (is_found(r, f)) {
            return kv_cursor_del(c);
        }
        TRY(row_optional(kv_cursor_next(c, &r->key, &r->bytes), &more));
    }
    return ERR_STALE;
}

/* Deletes the row, and puts `sound` in its place unless that is NULL. Earlier commits must not share the checkpoint's
 * transaction, so an empty commit ends them first. */
static enum err exchange(struct kv_checked *s, const struct checked_finding *f, const struct stored_row *sound)
{
    SCOPED_TXN(t);
    TRY(kv_begin(s->inner, true, &t));
    TRY(kv_commit(kv_txn_take(&t)));
    TRY(kv_begin(s->inner, true, &t));
    TRY(delete_found(t, f));
    if (sound != NULL) {
        TRY(kv_put(t, sound->key, sound->bytes));
    }
    return kv_commit_checkpoint(kv_txn_take(&t));
}

enum err kv_checked_remove(struct kv_checked *s, const struct checked_finding *f)
{
    return exchange(s, f, NULL);
}

enum err kv_checked_replace(struct kv_checked *s, const struct checked_finding *f, struct slice value)
{
    uint8_t trailer[ROW_TRAILER_BYTES];
    SCOPED_BUF(bytes, ROW_BYTES_MAX);
    row_trailer_make(trailer, damage_key_slice(&f->key), value);
    TRY(buf_append_slice(&bytes, value));
    TRY(buf_append(&bytes, trailer, sizeof(trailer)));
    return exchange(s, f, &(struct stored_row){damage_key_slice(&f->key), buf_slice(&bytes)});
}

/* A row stays in its place when a bit of its key flips. One that is sound only under a key from elsewhere has been
 * written to the wrong place. */
static bool fits_place(const struct checked_finding *f, struct slice key)
{
    const struct slice found = damage_key_slice(&f->key);
    const struct slice before = damage_key_slice(&f->near);
    return row_is_chunk(key) || slice_eq(key, found) ||
           (slice_cmp(before, key) < 0 && (f->after.n == 0 || slice_cmp(key, damage_key_slice(&f->after)) < 0));
}

enum err kv_checked_correct(struct kv_checked *s, const struct checked_finding *f)
{
    const struct stored_row found = checked_finding_row(f);
    struct damage_key key = f->key;
    uint8_t *bytes;
    SCOPED_BUF(room, ROW_BYTES_MAX);
    if (found.bytes.n == 0) {
        return ERR_NOTFOUND;
    }
    TRY(buf_reserve(&room, found.bytes.n, &bytes));
    memcpy(bytes, found.bytes.p, found.bytes.n);
    if (row_is_chunk(found.key) && row_is_sound(&found)) {
        put_be32(key.b, f->replica); /* it is misplaced */
    } else if (!row_correct(key.b, key.n, bytes, found.bytes.n) || !fits_place(f, damage_key_slice(&key))) {
        return ERR_NOTFOUND;
    }
    return exchange(s, f, &(struct stored_row){damage_key_slice(&key), slice_make(bytes, found.bytes.n)});
}
