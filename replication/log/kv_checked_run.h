/* Declares the internals of the checked store (kv_checked.h), for its own files and for the rest of replication/. A
 * "trailer" is the checksum at the end of a row (row_checksum.h), and a "digest" is a sum over the rows of a
 * replica's state.
 *
 *   kv_checked_read.c    cursors, and verifying that a row is absent
 *   kv_checked_watch.c   reporting the old values of one replica's rows
 *   kv_checked_write.c   writes, and their effect on the state's digest
 *   kv_checked_repair.c  locating and replacing a damaged row
 *   kv_checked.c         transactions, opening, and adding checksums to an older store
 *
 * Guarantees: Before a write, its position is verified as for a read, so that no row is stored where a search would
 * miss it. A reserved value gets its trailer before the next write or the commit.
 *
 * Threads: Any thread may read and report damage. Writes, repairs and kv_checked_convert are for the writer's
 * thread. A repair blocks until the store has taken a checkpoint.
 *
 * Failures: Damage is added to the store's damage list (damage.h), and returned as ERR_CORRUPT. A write transaction
 * that has met damage can only be aborted. */
#pragma once

#include "proto/base/buf.h"
#include "replication/log/damage.h"
#include "replication/log/kv_checked.h"
#include "replication/log/kv_checked_watch.h"
#include "replication/log/row_checksum.h"

/* A value whose space was reserved with kv_reserve, and that the caller may still be filling in. The checksum at the
 * end of its row is computed at the next write or at the commit. */
struct checked_pending {
    uint8_t *value; /* The reserved bytes, or NULL if no value is pending. */
    size_t value_n;
    uint32_t replica;
    uint32_t key_crc;
    bool has_trailer;
    bool is_state;
};

struct checked_watch {
    pthread_mutex_t lock;
    /* The watch that kv_watch_begin installed. wanted.replica is 0 if there is no watch. */
    struct kv_watch wanted;
    bool is_writing; /* True while a write transaction is open. */
    /* Atomic. Number of the replica whose writes are reported to the watch's callback, or 0 if there is none. */
    uint32_t replica;
    /* Atomic. Number of the replica in which the deletion of unreferenced mail bodies is postponed, or 0 if there is
     * none. */
    uint32_t held_replica;
};

struct kv_checked {
    struct kv base;
    struct kv *inner;
    /* True once the bookkeeping rows (replica number 0), which are converted first, have checksums. It changes only
     * between transactions. */
    bool begun;
    bool complete; /* Atomic. True once all rows have checksums. */
    struct damage_list damage;
    struct checked_watch watch;
    /* Only the writer's thread uses the remaining members. */
    struct checked_pending pending;
    /* Amount by which writes have changed the sum of all state rows' checksums since the last
     * kv_checked_take_change. */
    uint32_t change;
    uint64_t refused; /* Counter that increases whenever a write transaction meets damage. */
};

struct checked_txn {
    struct kv_txn base;
    struct kv_txn *inner;
    struct kv_checked *store;
    struct kv_cursor *own; /* Cursor that get, put and delete use, or NULL until it is first needed. */
    bool write;
    bool failed;     /* True if this write transaction has met damage. */
    uint64_t writes; /* Number of writes so far. Slices into the store stay valid while this is unchanged. */
    bool skips;      /* If true, cursors skip damaged rows whose repair state is `skip_state` or worse. */
    enum damage_state skip_state;
    uint32_t skipped;
    uint32_t noted; /* Number of entries that this transaction has added to the damage list. */
    /* True if the wrapped transaction's next ERR_CORRUPT was caused by checked_key_check. That function has already
     * reported the damage, so it need not be reported again. */
    bool is_noted;
    bool all;               /* True if all rows have checksum trailers. */
    struct damage_key upto; /* Unless `all` is true, only the rows before this key have checksum trailers. */
};

static inline struct checked_txn *checked_txn_of(struct kv_txn *t)
{
    return (struct checked_txn *)(void *)t;
}

static inline bool checked_has_trailer(const struct checked_txn *t, struct slice key)
{
    return !row_is_chunk(key) && (t->all || slice_cmp(key, damage_key_slice(&t->upto)) < 0);
}

/* --- kv_checked_read.c --- */

struct checked_cursor {
    struct kv_cursor base;
    struct kv_cursor *inner;
    struct stored_row at; /* The row that the cursor returned last. Its key is empty if there is none. */
    /* True if the transaction is read-only and the row `at` had a valid checksum trailer. The cursor's next step may
     * then take a fast path, which updates only at.key. */
    bool at_is_plain;
    uint64_t writes;     /* The value of the counter checked_txn.writes at the time when the row `at` was read. */
    struct slice within; /* The key prefix that was set by kv_cursor_within. */
    uint8_t head[KEY_HEAD_BYTES];
};

/* Adds damage at `key` to the damage list, marks a write transaction as failed, and returns ERR_CORRUPT. */
enum err checked_fail(struct checked_txn *t, enum damage_kind kind, struct slice key, struct slice near);
/* Returns `e`, the result of a call to the wrapped store. If `e` is ERR_CORRUPT, first reports structural damage at
 * `key`, unless the damage was already reported. */
MUST_CHECK enum err checked_result(struct checked_txn *t, struct slice key, enum err e);
/* Looks up `key`, and leaves the cursor t->own at the key or next to its position. The checksum of the row in *out
 * is not verified. Returns ERR_NOTFOUND if the neighbouring rows prove that the key is absent. */
MUST_CHECK enum err checked_find(struct checked_txn *t, struct slice key, struct stored_row *out);
/* Reports row `r` as damaged, and returns ERR_CORRUPT. `c` is a cursor of the wrapped store that is positioned at
 * `r`. */
enum err checked_fail_at(struct checked_txn *t, struct kv_cursor *c, const struct stored_row *r);
/* Checks whether the key of the row `at` is intact. This is the kv_key_check callback (proto/base/kv.h), and `ctx`
 * is the struct checked_txn. */
MUST_CHECK enum err checked_key_check(void *ctx, const struct kv_reached *at, bool *out_sound);
/* Computes the checksum trailer for the current content of the reserved value `p`, and stores the trailer if the row
 * needs one. Returns the CRC of the key and value. */
uint32_t checked_seal(const struct checked_pending *p);

enum err checked_get(struct kv_txn *base, struct slice key, struct slice *out_value);
enum err checked_cursor_open(struct kv_txn *base, struct kv_cursor **out);
void checked_cursor_close(struct kv_cursor *base);
enum err checked_seek(struct kv_cursor *base, struct slice key, struct slice *out_key, struct slice *out_value);
enum err checked_next(struct kv_cursor *base, struct slice *out_key, struct slice *out_value);
enum err checked_prev(struct kv_cursor *base, struct slice *out_key, struct slice *out_value);
void checked_prefetch(struct kv_cursor *base, size_t pairs);
void checked_within(struct kv_cursor *base, struct slice prefix);

/* Returns `kv` as a struct kv_checked, or NULL if `kv` does not come from kv_checked_open. */
struct kv_checked *kv_checked_of(struct kv *kv);
/* Adds damage that the caller has found at `key` to the list of rows to repair. `t` may be any transaction. Does
 * nothing if its store does not come from kv_checked_open. */
void kv_checked_report(struct kv_txn *t, enum damage_kind kind, struct slice key);
void kv_checked_report_missing(struct kv_txn *t, struct slice key, uint32_t sound_chunks);
/* Makes the cursors of `t` skip damaged rows whose repair state is `state` or worse. Passing DAMAGE_REPAIRING turns
 * skipping off. Returns the number of rows skipped since the previous call. `t` must come directly from kv_begin.
 * The call does nothing if the store does not come from kv_checked_open. */
uint32_t kv_checked_skip(struct kv_txn *t, enum damage_state state);
/* Returns true if kv_checked_skip has told `t` to skip the damaged chunk `key`, and then counts the chunk as
 * skipped. */
bool kv_checked_skips(struct kv_txn *t, struct slice key);

/* --- kv_checked_watch.c --- */

/* Records whether a write transaction is open, so that a newly installed struct kv_watch does not count as active in
 * the middle of one. The writer calls it before a transaction's first write, and again after the transaction has
 * ended. */
void checked_watch_set_writing(struct kv_checked *s, bool is_writing);
/* Passes a row that is about to be written or deleted to the callback that kv_watch_begin installed. `old` is the
 * row as it is stored now, or NULL if the row does not exist. */
void checked_watch_report(const struct checked_txn *t, struct slice key, const struct stored_row *old);
/* Returns true if kv_watch_hold_purge has postponed the deletion of the unreferenced mail bodies of `replica`. `s`
 * may be NULL. */
static inline bool checked_watch_holds_purge(const struct kv_checked *s, uint32_t replica)
{
    return s != NULL && __atomic_load_n(&s->watch.held_replica, __ATOMIC_RELAXED) == replica;
}

/* --- kv_checked_write.c --- */

enum err checked_put(struct kv_txn *base, struct slice key, struct slice value);
enum err checked_reserve(struct kv_txn *base, struct slice key, size_t value_n, uint8_t **out_p);
enum err checked_del(struct kv_txn *base, struct slice key);
enum err checked_cursor_del(struct kv_cursor *base);
/* Writes a row under `key` with a deliberately wrong checksum, so that every read reports it as damaged. Returns
 * ERR_UNSUPPORTED if this store keeps no checksum for that key. */
MUST_CHECK enum err kv_checked_put_damaged(struct kv_txn *t, struct slice key);
/* Returns how much the writes since the previous call have changed the sum of row_digest over all state rows. Like a
 * write, the call computes the checksum of a value reserved with kv_reserve, so the caller must have filled that
 * value in. */
uint32_t kv_checked_take_change(struct kv_checked *s);

/* --- kv_checked_repair.c: called on the writer's thread, between write transactions --- */

/* The result of examining the rows around an entry of the damage list. */
struct checked_finding {
    bool disorder;         /* True if rows are out of order there, or a search ends in the wrong place. */
    struct damage_key key; /* Key of the damaged row that was found, or empty if none was found. */
    /* Key of the row before the damaged row, or the smallest possible key if there is none. */
    struct damage_key near;
    struct damage_key after; /* Key of the row after the damaged row, or empty if there is none. */
    struct buf bytes;        /* The stored value of the damaged row, including its checksum. */
    uint32_t replica;        /* The replica that the damaged row belongs to, as inferred from its neighbours. */
};
static inline struct stored_row checked_finding_row(const struct checked_finding *f)
{
    const struct stored_row r = {damage_key_slice(&f->key), buf_slice(&f->bytes)};
    return r;
}
static inline void checked_finding_fini(struct checked_finding *f)
{
    buf_fini(&f->bytes);
}
/* Searches the rows around the reported damage `d` for a damaged row. It prefers the row with the key of `d`, and
 * otherwise picks a row whose repair has not stalled. The caller must call checked_finding_fini on `out`, even after
 * an error. Returns ERR_CORRUPT if the wrapped store itself is damaged there. */
MUST_CHECK enum err kv_checked_examine(struct kv_txn *t, const struct damage *d, struct checked_finding *out);
/* The next three functions each commit their own transaction. They return ERR_STALE if the row that `f` describes is
 * no longer there. */
/* Repairs the damaged row `f` by finding and flipping a single wrong bit. Returns ERR_NOTFOUND if more than one bit
 * is wrong, or if the wrong bit is in the data of a mail body chunk. */
MUST_CHECK enum err kv_checked_correct(struct kv_checked *s, const struct checked_finding *f);
/* Replaces the value of the damaged row `f`, which must not be a mail body chunk, and writes a new checksum for the
 * row. The state digest (the checksum over all state rows) is not updated, so `value` must be the row's original
 * value, which that digest already includes. */
MUST_CHECK enum err kv_checked_replace(struct kv_checked *s, const struct checked_finding *f, struct slice value);
/* Deletes the damaged row `f`. */
MUST_CHECK enum err kv_checked_remove(struct kv_checked *s, const struct checked_finding *f);

/* --- kv_checked.c --- */

/* Adds checksums to about `rows_max` more rows, all of one replica, and commits. The first call instead converts all
 * the bookkeeping rows, which have replica number 0. Returns ERR_LOCKED if the callback `may` returns false for the
 * replica that is next. */
MUST_CHECK enum err kv_checked_convert(struct kv_checked *s, size_t rows_max, bool (*may)(void *ctx, uint32_t replica),
                                       void *ctx);
