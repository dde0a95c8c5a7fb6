/* Provides inline helpers for iterating over the rows of one replica (key.h) in key order, and for handling rows
 * that are optional or required.
 *
 * Guarantees: A walk never continues into the rows of another replica. The caller owns the cursor, and the slices
 * point into the store.
 *
 * Threads: A walk belongs to the thread of its cursor's transaction, and takes no locks.
 *
 * Failures: Reaching the end of a walk is not an error. Other errors of the cursor are returned, and also set `more`
 * to false. */
#pragma once

#include "proto/base/kv_scope.h"
#include "replication/log/key.h"

/* An iterator over those rows of a replica whose keys have one letter. At the end, the functions return OK and set
 * `more` to false.
 *
 *     struct row_walk w = {.c = c, .replica = replica, .letter = 'T'};
 *     TRY(row_walk_seek(&w, &from));
 *     while (w.more) {
 *         ... w.key, w.row ...
 *         TRY(row_walk_next(&w));
 *     } */
struct row_walk {
    struct kv_cursor *c; /* An open cursor, which the caller owns. */
    uint32_t replica;
    char letter;
    bool more; /* True if `key` and `row` hold the current row. */
    struct slice key;
    struct slice row;
};

static inline MUST_CHECK enum err row_walk_arrive(struct row_walk *w, enum err e)
{
    w->more = e == OK && key_under(w->key, w->replica, w->letter);
    return e == ERR_NOTFOUND ? OK : e;
}

/* Positions the walk at the first row whose key is at or after `from`. */
static inline MUST_CHECK enum err row_walk_seek(struct row_walk *w, const struct repl_key *from)
{
    return row_walk_arrive(w, kv_cursor_seek(w->c, repl_key_slice(from), &w->key, &w->row));
}

static inline MUST_CHECK enum err row_walk_next(struct row_walk *w)
{
    return row_walk_arrive(w, kv_cursor_next(w->c, &w->key, &w->row));
}

/* An iterator over all rows of a replica, used like struct row_walk. `rest` is the current key without the replica
 * number. */
struct replica_rows {
    struct kv_cursor *c; /* An open cursor, which the caller owns. */
    uint32_t replica;
    bool more;
    struct slice rest;
    struct slice row;
};

static inline MUST_CHECK enum err replica_rows_arrive(struct replica_rows *w, enum err e)
{
    w->more = e == OK && w->rest.n > KEY_REPLICA_BYTES && get_be32(w->rest.p) == w->replica;
    if (w->more) {
        w->rest = key_without_replica(w->rest);
    }
    return e == ERR_NOTFOUND ? OK : e;
}

static inline MUST_CHECK enum err replica_rows_seek(struct replica_rows *w, struct slice from)
{
    uint8_t room[KV_KEY_BYTES_MAX];
    return replica_rows_arrive(w, kv_cursor_seek(w->c, key_with_replica(w->replica, from, room), &w->rest, &w->row));
}

static inline MUST_CHECK enum err replica_rows_next(struct replica_rows *w)
{
    return replica_rows_arrive(w, kv_cursor_next(w->c, &w->rest, &w->row));
}

/* Positions `c` at the last row before `key`, which may belong to any replica. Returns ERR_NOTFOUND if there is no
 * earlier row. */
static inline MUST_CHECK enum err row_before(struct kv_cursor *c, const struct repl_key *key, struct slice *out_key,
                                             struct slice *out_row)
{
    enum err e = kv_cursor_seek(c, repl_key_slice(key), out_key, out_row);
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    return kv_cursor_prev(c, out_key, out_row);
}

/* Converts the result `e` of reading an optional row: sets *out_found, and turns ERR_NOTFOUND into OK. */
static inline MUST_CHECK enum err row_optional(enum err e, bool *out_found)
{
    *out_found = e == OK;
    return e == ERR_NOTFOUND ? OK : e;
}

/* Converts the result `e` of reading a row that must exist: turns ERR_NOTFOUND into ERR_CORRUPT. */
static inline MUST_CHECK enum err row_required(enum err e)
{
    return e == ERR_NOTFOUND ? ERR_HERE(ERR_CORRUPT) : e;
}
