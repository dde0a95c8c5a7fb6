/* A watch on one replica of a checked store (kv_checked.h). It reports the old value of each row of that replica before
 * the row is changed, so that a reader can reconstruct an earlier state without keeping a read transaction open.
 *
 * A store has at most one watch. Any one thread other than the writer's may call these functions. */
#pragma once

#include "proto/base/kv.h"

struct kv_watch {
    uint32_t replica;
    /* Runs on the writer's thread, also for transactions that are aborted later, and must not call the store. `old` is
     * NULL if the row does not exist. */
    void (*before_write)(void *ctx, struct slice key, const struct slice *old);
    void *ctx;
};

/* A write transaction that is already open is not reported, so wait for kv_watch_is_active before reading. */
void kv_watch_begin(struct kv *kv, const struct kv_watch *watch);
/* Whether every commit is now either visible to kv_begin or will be reported. */
bool kv_watch_is_active(struct kv *kv);
/* Postpones or allows the deletion of the replica's dead bodies, whose chunks would otherwise all be reported. */
void kv_watch_hold_purge(struct kv *kv, bool hold);
/* No call of before_write is running when this returns. It also allows the purge again. */
void kv_watch_end(struct kv *kv);
