/* Wraps a write transaction, and calls a function for each row that is written through it. The volume uses this to
 * count a replica's bytes (usage.h), and to tell a replica copy in progress which rows it must send again. Reads and
 * cursor moves are passed through unchanged.
 *
 * Guarantees: The callback runs before each put, reserve and delete. Writes made directly on the inner transaction
 * are not seen.
 *
 * Threads: Only the thread that owns the inner transaction may use the wrapper.
 *
 * Failures: If the callback returns an error, the write is not made and returns that error. The wrapper cannot be
 * committed or aborted; the caller ends the inner transaction. */
#pragma once

#include "proto/base/kv.h"

#define KV_WRITE_NO_ROW SIZE_MAX
#define KV_WRITE_UNKNOWN (SIZE_MAX - 1)

/* Describes a write that is about to happen. `old_bytes` and `new_bytes` are sizes of the row's value. `new_bytes`
 * is KV_WRITE_NO_ROW for a delete. `old_bytes` is KV_WRITE_UNKNOWN except for a delete through a cursor. */
struct kv_write {
    struct kv_txn *txn; /* The inner transaction, in which the callback may read. */
    struct slice key;
    size_t old_bytes;
    size_t new_bytes;
};

/* Called before each write. If it returns an error, the write fails with that error. */
typedef enum err kv_tracker_wrote(void *ctx, const struct kv_write *w);

struct kv_tracker {
    struct kv_txn txn; /* The wrapper that is handed to callers. It must be the first member. */
    struct kv_txn *inner;
    kv_tracker_wrote *wrote;
    void *ctx;
};

/* Initializes `s`, and returns a transaction that calls `wrote` before each write and then writes to `inner`. The
 * result is valid as long as `s` and `inner` are. The caller commits or aborts `inner`, not the result. */
struct kv_txn *kv_tracker_init(struct kv_tracker *s, struct kv_txn *inner, kv_tracker_wrote *wrote, void *ctx);
