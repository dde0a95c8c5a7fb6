/* The checked store (kv_checked.h) as the rest of replication/ uses it, and what its files share:
 *
 *   kv_checked_read.c    cursors; what proves that a row is absent
 *   kv_checked_watch.c   reporting the old values of one replica's rows
 *   kv_checked_write.c   writes, and what they change of the state's digest
 *   kv_checked_repair.c  finding a damaged row again, and replacing it
 *   kv_checked.c         transactions; opening; adding checksums to an older store */
#pragma once

#include "proto/base/buf.h"
#include "replication/log/damage.h"
#include "replication/log/kv_checked.h"
#include "replication/log/kv_checked_watch.h"
#include "replication/log/row_checksum.h"

/* A value that its writer may still be filling: the trailer is made when the next write comes. */
struct checked_pending {
    uint8_t *value; /* NULL: none */
    size_t value_n;
    uint32_t replica;
    uint32_t key_crc;
    bool has_trailer;
    bool is_state;
};

struct checked_watch {
    pthread_mutex_t lock;
    struct kv_watch wanted; /* Its replica is 0 if there is no watch. */
    bool is_writing;        /* A write transaction is open. */
    uint32_t replica;       /* Atomic: the replica whose writes are reported, or 0. */
    uint32_t held_replica;  /* Atomic: the replica whose dead bodies are not deleted, or 0. */
};

struct kv_checked {
    struct kv base;
    struct kv *inner;
    bool begun;    /* the volume's own rows have checksums. Written between transactions */
    bool complete; /* atomic: all rows have */
    struct damage_list damage;
    struct checked_watch watch;
    /* The writer's. */
    struct checked_pending pending;
    uint32_t change;  /* of the states' digests, since kv_checked_take_change */
    uint64_t refused; /* write transactions that have met damage */
};

struct checked_txn {
    struct kv_txn base;
    struct kv_txn *inner;
    struct kv_checked *store;
    struct kv_cursor *own; /* of get, put and del; NULL: none was needed yet */
    bool write;
    bool failed;     /* a write transaction has met damage */
    uint64_t writes; /* slices of the store last while it stays the same */
    bool skips;      /* cursors pass over damaged rows whose repair is at skip_state */
    enum damage_state skip_state;
    uint32_t skipped;
    uint32_t noted;         /* damage that was new */
    bool is_noted;          /* the wrapped transaction's next ERR_CORRUPT is that of checked_key_check */
    bool all;               /* rows have trailers: all, */
    struct damage_key upto; /* or those before this key */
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
    struct stored_row at; /* the row that it gave last; empty: none */
    bool at_is_plain;     /* it has a sound trailer, and the transaction only reads. Then only at.key is kept up */
    uint64_t writes;      /* of the transaction, then */
    struct slice within;  /* kv_cursor_within */
    uint8_t head[KEY_HEAD_BYTES];
};

/* Notes damage. Returns ERR_CORRUPT. */
enum err checked_fail(struct checked_txn *t, enum damage_kind kind, struct slice key, struct slice near);
/* The result of a call of the wrapped store, whose ERR_CORRUPT is noted. */
MUST_CHECK enum err checked_result(struct checked_txn *t, struct slice key, enum err e);
/* Puts t->own at the key or beside its place. ERR_NOTFOUND: it is proven to be absent. The row is not checked. */
MUST_CHECK enum err checked_find(struct checked_txn *t, struct slice key, struct stored_row *out);
/* Notes the row at which a cursor of the wrapped store stands. Returns ERR_CORRUPT. */
enum err checked_fail_at(struct checked_txn *t, struct kv_cursor *c, const struct stored_row *r);
/* The kv_key_check of a transaction, which is ctx. */
MUST_CHECK enum err checked_key_check(void *ctx, const struct kv_reached *at, bool *out_sound);
/* Gives the pending value its trailer, as it is now. Returns its crc. */
uint32_t checked_seal(const struct checked_pending *p);

enum err checked_get(struct kv_txn *base, struct slice key, struct slice *out_value);
enum err checked_cursor_open(struct kv_txn *base, struct kv_cursor **out);
void checked_cursor_close(struct kv_cursor *base);
enum err checked_seek(struct kv_cursor *base, struct slice key, struct slice *out_key, struct slice *out_value);
enum err checked_next(struct kv_cursor *base, struct slice *out_key, struct slice *out_value);
enum err checked_prev(struct kv_cursor *base, struct slice *out_key, struct slice *out_value);
void checked_prefetch(struct kv_cursor *base, size_t pairs);
void checked_within(struct kv_cursor *base, struct slice prefix);

/* The store, if it is a checked one; else NULL. */
struct kv_checked *kv_checked_of(struct kv *kv);
/* Notes damage that the reader of a row has found. For any transaction. */
void kv_checked_report(struct kv_txn *t, enum damage_kind kind, struct slice key);
void kv_checked_report_missing(struct kv_txn *t, struct slice key, uint32_t sound_chunks);
/* From now on cursors of t pass over damaged rows whose repair has come to `state`; with DAMAGE_REPAIRING over none.
 * Returns how many were passed since the last call. For a transaction that kv_begin gave, of any store. */
uint32_t kv_checked_skip(struct kv_txn *t, enum damage_state state);
/* Whether such a transaction is to pass over this chunk, whose checksum is wrong. It counts as passed then. */
bool kv_checked_skips(struct kv_txn *t, struct slice key);

/* --- kv_checked_watch.c --- */

/* The writer calls this before the first write of a transaction, and after the transaction has ended. */
void checked_watch_set_writing(struct kv_checked *s, bool is_writing);
/* Reports a row that is about to be written or deleted. `old` is NULL if the row does not exist. */
void checked_watch_report(const struct checked_txn *t, struct slice key, const struct stored_row *old);
/* `s` may be NULL. */
static inline bool checked_watch_holds_purge(const struct kv_checked *s, uint32_t replica)
{
    return s != NULL && __atomic_load_n(&s->watch.held_replica, __ATOMIC_RELAXED) == replica;
}

/* --- kv_checked_write.c --- */

enum err checked_put(struct kv_txn *base, struct slice key, struct slice value);
enum err checked_reserve(struct kv_txn *base, struct slice key, size_t value_n, uint8_t **out_p);
enum err checked_del(struct kv_txn *base, struct slice key);
enum err checked_cursor_del(struct kv_cursor *base);
/* Writes a row that every read finds damaged. ERR_UNSUPPORTED: it would have no trailer in this store. */
MUST_CHECK enum err kv_checked_put_damaged(struct kv_txn *t, struct slice key);
/* By how much the writes since the last call have changed the sum of row_digest over rows of states. It counts as a
 * write: a reserved value has to be filled. */
uint32_t kv_checked_take_change(struct kv_checked *s);

/* --- kv_checked_repair.c: the writer's thread, between its transactions --- */

/* What is around noted damage. */
struct checked_finding {
    bool disorder;           /* rows are out of order there, or a search goes astray */
    struct damage_key key;   /* of a row whose checksum is wrong; empty: there is none */
    struct damage_key near;  /* of the row before it; its own if there is none */
    struct damage_key after; /* of the row behind it; empty: there is none */
    struct buf bytes;        /* that row's */
    uint32_t replica;        /* whose it is, by the rows around it */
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
/* The row of the damage's key comes first; else one that is not noted yet. Finish *out also after an error.
 * ERR_CORRUPT: the wrapped store's. */
MUST_CHECK enum err kv_checked_examine(struct kv_txn *t, const struct damage *d, struct checked_finding *out);
/* These commit. ERR_STALE: the row is not there any more. */
/* ERR_NOTFOUND: more than one bit is wrong, or one of a chunk's data. */
MUST_CHECK enum err kv_checked_correct(struct kv_checked *s, const struct checked_finding *f);
/* Of a row with a trailer. The state's digest is meant to have this value already. */
MUST_CHECK enum err kv_checked_replace(struct kv_checked *s, const struct checked_finding *f, struct slice value);
MUST_CHECK enum err kv_checked_remove(struct kv_checked *s, const struct checked_finding *f);

/* --- kv_checked.c --- */

/* Gives checksums to about rows_max more rows, all of one replica, and commits. ERR_LOCKED: `may` says that this
 * replica has to wait. The volume's own rows come first, and at once. */
MUST_CHECK enum err kv_checked_convert(struct kv_checked *s, size_t rows_max, bool (*may)(void *ctx, uint32_t replica),
                                       void *ctx);
