/* The ordered key-value store under everything durable, as an interface: replication/ and storage/ are written against
 * it, storage/kv implements it on LMDB (kv_lmdb) and in memory with crash semantics for the simulator (kv_mem).
 *
 * One key space in memory order. Keys: 1..511 bytes. Values: any size, but anything larger than 4,080 bytes is the
 * caller's to cut into chunks (deploy/docs/ARCHITECTURE.md, section 4: larger ones fragment LMDB). One write
 * transaction at a time, one thread; any number of read transactions, each by one thread at a time, short (< 1 s: a
 * long reader makes the file grow). Slices returned by reads point into the store: valid until the transaction's next
 * write (write transactions) or its end (read transactions).
 *
 * Errors: ERR_NOTFOUND; ERR_FULL (map or disk full before the commit point: the transaction must be aborted, nothing
 * was changed); ERR_NOMEM; ERR_CORRUPT. A failed flush or a fatal environment does not return: the process aborts
 * (promise 1). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/slice.h"

#define KV_KEY_BYTES_MAX 511
#define KV_CHUNK_BYTES 4080

struct kv;
struct kv_txn;
struct kv_cursor;
struct kv_load;

struct kv_stat {
    uint64_t map_bytes;  /* the limit of the store */
    uint64_t used_bytes; /* in use, free pages not counted */
    uint64_t file_bytes; /* on disk */
    uint64_t free_pages; /* reusable inside the file */
};

/* A row that a cursor has reached from a key, forwards (way 1) or backwards (-1). */
struct kv_reached {
    struct kv_cursor *cursor; /* stands at the row */
    struct slice from;
    int way;
    struct slice key;
    struct slice value;
};

/* Says whether the row's key is undamaged. The cursor stays. ERR_CORRUPT: it is damage that the row's reader
 * would not see. */
struct kv_key_check {
    enum err (*run)(void *ctx, const struct kv_reached *at, bool *out_sound);
    void *ctx;
};

struct kv_ops {
    enum err (*begin)(struct kv *kv, bool write, struct kv_txn **out);
    /* A read transaction that has at least the commits up to this number, as far as they are made. Reading is a little
     * cheaper if they are all published. */
    enum err (*begin_since)(struct kv *kv, uint64_t commit, struct kv_txn **out);
    /* ERR_FULL / ERR_NOMEM mean: not committed, aborted, the txn is gone. OK means durable on this disk. */
    enum err (*commit)(struct kv_txn *t);
    /* As commit, but cheaper when many commits follow each other: the store's pages get the change with the next
     * publish. Read transactions see it at once. The committing thread calls publish before another one writes or
     * closes the store. */
    enum err (*commit_durable)(struct kv_txn *t);
    /* As commit_durable, but without a flush: the change is durable with the next commit of another kind, or when the
     * store is closed. A crash before that may take it back, together with the deferred commits that followed it. */
    enum err (*commit_deferred)(struct kv_txn *t);
    /* As commit, for a transaction that deletes a row whose key is damaged. A search may not find that key, so the
     * change could not be made again after a crash: it is durable when the store's pages are, which this waits for.
     * May be NULL. */
    enum err (*commit_checkpoint)(struct kv_txn *t);
    void (*publish)(struct kv *kv);
    /* The numbers of commits ascend from 1 while the store is open. */
    uint64_t (*last_commit)(struct kv *kv);
    void (*abort)(struct kv_txn *t);
    /* For a transaction that decides by rows which its caller does not get (storage/kv/overlay.h). May be NULL. */
    void (*check_keys)(struct kv_txn *t, struct kv_key_check check);
    enum err (*get)(struct kv_txn *t, struct slice key, struct slice *out_value);
    /* See kv_load.h. May be NULL. */
    void (*load)(struct kv_txn *t, const struct kv_load *load);
    /* Insert or replace. reserve: *out_p gets value_n writable bytes (valid until the next write), nothing is copied.
     */
    enum err (*put)(struct kv_txn *t, struct slice key, struct slice value);
    enum err (*reserve)(struct kv_txn *t, struct slice key, size_t value_n, uint8_t **out_p);
    enum err (*del)(struct kv_txn *t, struct slice key); /* ERR_NOTFOUND when absent */
    /* Cursors are closed before their transaction ends. With a new cursor next gives the first pair and prev the last
     * one. After a seek or next that found nothing, next finds nothing and prev gives the last pair. */
    enum err (*cursor_open)(struct kv_txn *t, struct kv_cursor **out);
    void (*cursor_close)(struct kv_cursor *c);
    /* First key >= key. ERR_NOTFOUND past the end. Writes through the transaction keep cursors valid (positions may be
     * re-sought). */
    enum err (*cursor_seek)(struct kv_cursor *c, struct slice key, struct slice *out_key, struct slice *out_value);
    enum err (*cursor_next)(struct kv_cursor *c, struct slice *out_key, struct slice *out_value);
    enum err (*cursor_prev)(struct kv_cursor *c, struct slice *out_key, struct slice *out_value);
    /* Deletes the current pair; cursor_next then gives the one after it. */
    enum err (*cursor_del)(struct kv_cursor *c);
    /* As reserve, but cheaper when the cursor stands at the key or beside its place. The cursor has to be sought again.
     * May be NULL. */
    enum err (*cursor_reserve)(struct kv_cursor *c, struct slice key, size_t value_n, uint8_t **out_p);
    /* The values of this many pairs, from the current one on, are about to be read: a store on a disk fetches them
     * together. The cursor stays where it is. May be NULL. */
    void (*cursor_prefetch)(struct kv_cursor *c, size_t pairs);
    /* Of a row whose key does not begin so, the caller uses only the key. The prefix outlives the cursor. May be NULL.
     */
    void (*cursor_within)(struct kv_cursor *c, struct slice prefix);
    void (*stat)(struct kv *kv, struct kv_stat *out);
    void (*close)(struct kv *kv);
};

/* Every implementation's objects start with these. */
struct kv {
    const struct kv_ops *ops;
};
struct kv_txn {
    const struct kv_ops *ops;
    struct kv *kv;
};
struct kv_cursor {
    const struct kv_ops *ops;
    struct kv_txn *txn;
};

static inline MUST_CHECK enum err kv_begin(struct kv *kv, bool write, struct kv_txn **out)
{
    return kv->ops->begin(kv, write, out);
}
static inline MUST_CHECK enum err kv_begin_since(struct kv *kv, uint64_t commit, struct kv_txn **out)
{
    return kv->ops->begin_since(kv, commit, out);
}
static inline MUST_CHECK enum err kv_commit(struct kv_txn *t)
{
    return t->ops->commit(t);
}
static inline MUST_CHECK enum err kv_commit_durable(struct kv_txn *t)
{
    return t->ops->commit_durable(t);
}
static inline MUST_CHECK enum err kv_commit_deferred(struct kv_txn *t)
{
    return t->ops->commit_deferred(t);
}
static inline MUST_CHECK enum err kv_commit_checkpoint(struct kv_txn *t)
{
    return t->ops->commit_checkpoint != NULL ? t->ops->commit_checkpoint(t) : kv_commit(t);
}
static inline void kv_publish(struct kv *kv)
{
    kv->ops->publish(kv);
}
static inline uint64_t kv_last_commit(struct kv *kv)
{
    return kv->ops->last_commit(kv);
}
static inline void kv_abort(struct kv_txn *t)
{
    t->ops->abort(t);
}
static inline void kv_check_keys(struct kv_txn *t, struct kv_key_check check)
{
    if (t->ops->check_keys != NULL) {
        t->ops->check_keys(t, check);
    }
}
static inline MUST_CHECK enum err kv_get(struct kv_txn *t, struct slice k, struct slice *out)
{
    return t->ops->get(t, k, out);
}
static inline MUST_CHECK enum err kv_put(struct kv_txn *t, struct slice k, struct slice v)
{
    return t->ops->put(t, k, v);
}
static inline MUST_CHECK enum err kv_reserve(struct kv_txn *t, struct slice k, size_t n, uint8_t **p)
{
    return t->ops->reserve(t, k, n, p);
}
static inline MUST_CHECK enum err kv_del(struct kv_txn *t, struct slice k)
{
    return t->ops->del(t, k);
}
static inline MUST_CHECK enum err kv_cursor_open(struct kv_txn *t, struct kv_cursor **out)
{
    return t->ops->cursor_open(t, out);
}
static inline void kv_cursor_close(struct kv_cursor *c)
{
    c->ops->cursor_close(c);
}
static inline MUST_CHECK enum err kv_cursor_seek(struct kv_cursor *c, struct slice k, struct slice *ok,
                                                 struct slice *ov)
{
    return c->ops->cursor_seek(c, k, ok, ov);
}
static inline MUST_CHECK enum err kv_cursor_next(struct kv_cursor *c, struct slice *ok, struct slice *ov)
{
    return c->ops->cursor_next(c, ok, ov);
}
static inline MUST_CHECK enum err kv_cursor_prev(struct kv_cursor *c, struct slice *ok, struct slice *ov)
{
    return c->ops->cursor_prev(c, ok, ov);
}
static inline MUST_CHECK enum err kv_cursor_del(struct kv_cursor *c)
{
    return c->ops->cursor_del(c);
}
static inline MUST_CHECK enum err kv_cursor_reserve(struct kv_cursor *c, struct slice k, size_t n, uint8_t **p)
{
    return c->ops->cursor_reserve != NULL ? c->ops->cursor_reserve(c, k, n, p) : kv_reserve(c->txn, k, n, p);
}
static inline void kv_cursor_prefetch(struct kv_cursor *c, size_t pairs)
{
    if (c->ops->cursor_prefetch != NULL) {
        c->ops->cursor_prefetch(c, pairs);
    }
}
static inline void kv_cursor_within(struct kv_cursor *c, struct slice prefix)
{
    if (c->ops->cursor_within != NULL) {
        c->ops->cursor_within(c, prefix);
    }
}
static inline void kv_stat(struct kv *kv, struct kv_stat *out)
{
    kv->ops->stat(kv, out);
}
static inline void kv_close(struct kv *kv)
{
    kv->ops->close(kv);
}
