/* Lets a reader watch the writes to one replica in a checked store (kv_checked.h). The watch reports the old value
 * of each row of that replica before the row is changed, so that the reader can reconstruct an earlier state without
 * keeping a read transaction open.
 *
 * Guarantees: A store has at most one watch. Once kv_watch_is_active returns true, every commit is either already
 * visible to kv_begin or is reported.
 *
 * Threads: One thread, other than the writer's, calls these functions. The callback runs on the writer's thread with
 * the watch's mutex held.
 *
 * Failures: No function can fail. A reported write may still be aborted, and the watcher is not told of that. */
#pragma once

#include "proto/base/kv.h"

struct kv_watch {
    uint32_t replica;
    /* Called on the writer's thread before the row `key` is written or deleted, even in a transaction that is
     * aborted later. `old` is the row's value, or NULL if the row does not exist. The callback must not call the
     * store. */
    void (*before_write)(void *ctx, struct slice key, const struct slice *old);
    void *ctx;
};

/* Installs `watch`. The writes of a transaction that is already open are not reported, so wait until
 * kv_watch_is_active returns true before reading. */
void kv_watch_begin(struct kv *kv, const struct kv_watch *watch);
/* Returns true once the watch can miss no write: every commit is either already visible to kv_begin, or will be
 * reported to the watch's callback. */
bool kv_watch_is_active(struct kv *kv);
/* Postpones (`hold` is true) or allows the deletion of the watched replica's unreferenced mail bodies. Postponing it
 * avoids a call of before_write for every deleted chunk. */
void kv_watch_hold_purge(struct kv *kv, bool hold);
/* Removes the watch, and allows unreferenced mail bodies to be deleted again. When this returns, no call of
 * before_write is running. */
void kv_watch_end(struct kv *kv);
