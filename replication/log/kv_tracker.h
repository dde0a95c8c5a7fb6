/* A write transaction that tells which rows are written: a replica's bytes are counted (usage.h), and a copy in
 * progress must send again what changes behind its cursor. Wraps another transaction; cursors and reads go through. */
#pragma once

#include "proto/base/kv.h"

#define KV_WRITE_NO_ROW SIZE_MAX
#define KV_WRITE_UNKNOWN (SIZE_MAX - 1)

/* The sizes are those of the row's value. Only a cursor knows the old one. */
struct kv_write {
    struct kv_txn *txn; /* the wrapped one */
    struct slice key;
    size_t old_bytes;
    size_t new_bytes;
};

/* Called before the write. An error is the write's. */
typedef enum err kv_tracker_wrote(void *ctx, const struct kv_write *w);

struct kv_tracker {
    struct kv_txn txn; /* first: what callees get */
    struct kv_txn *inner;
    kv_tracker_wrote *wrote;
    void *ctx;
};

/* The wrapped transaction; valid as long as the inner one, which is committed or aborted by itself. */
struct kv_txn *kv_tracker_init(struct kv_tracker *s, struct kv_txn *inner, kv_tracker_wrote *wrote, void *ctx);
