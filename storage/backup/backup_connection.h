/* The way to a running cluster, for what takes a backup of it or restores one into it. ctl implements it by RPC, and
 * the simulator by stepping its nodes. All functions block. A connection belongs to one thread. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/rpc/method_call.h"

struct backup_connection;
struct transfer;

/* The work on one shard, with a connection and a `why` of its own. */
typedef enum err (*backup_step)(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why);

/* The work of one thread, with a connection and a `why` of its own. */
typedef enum err (*backup_task)(const struct backup_connection *l, size_t i, void *user, struct buf *why);

struct backup_connection {
    void *ctx;
    /* Asks the shard's leader, and asks again for some minutes after a temporary error or ERR_LOCKED. The reply is
     * valid until the next call. attach (may be NULL) is emptied, and gets the reply's attachment.
     * An impatient connection stops asking again ten seconds after its first failure, except for the directory.
     * METHOD_BACKUP_FOLLOWER_LOG is passed on to the node that it names, and is not repeated. */
    enum err (*call)(const struct backup_connection *l, struct shard_id shard, struct method_call call,
                     struct buf *attach);
    /* Runs the step for the shards from `first` to `last`, maybe in several threads. It gives the first error and its
     * reason, and no step begins after that. */
    enum err (*each)(const struct backup_connection *l, uint32_t first, uint32_t last, backup_step step, void *user,
                     struct buf *why);
    /* The number of account shards now. */
    enum err (*shards)(const struct backup_connection *l, uint32_t *out);
    /* Lets a quarter of a second pass. */
    void (*pause)(const struct backup_connection *l);

    /* The following three may be NULL. Use the functions below to call the first two. */

    /* Sets out[shard] to the node that leads the shard, or to 0, for the shards 0 to `shards`. */
    void (*leaders)(const struct backup_connection *l, uint32_t shards, uint64_t *out);
    /* Runs the tasks 0 to n - 1 on this many threads. Fails as `each` does. */
    enum err (*parallel)(const struct backup_connection *l, uint32_t threads, size_t n, backup_task task, void *user,
                         struct buf *why);
    /* Has t->node run the job, and fills t->done (backup_transfer.h). ERR_UNSUPPORTED: no node was asked. */
    enum err (*delegate)(const struct backup_connection *l, struct transfer *t, struct buf *why);
    /* Counts the jobs that this process runs itself. It is atomic, and is NULL if there is only one thread. */
    uint32_t *local_transfers;
    /* Is called if a delegated job has failed, before this process runs the job itself. It may be NULL. */
    void (*on_fallback)(const struct backup_connection *l, const struct transfer *t, enum err e, struct slice reason);
};

/* Whether an error of `call` means that the shard cannot answer now, but may do so later. */
static inline bool backup_call_may_recover(enum err e)
{
    return e == ERR_UNAVAILABLE || e == ERR_NOT_LEADER || e == ERR_CLOSED || e == ERR_TIMEOUT || e == ERR_OVERLOAD ||
           e == ERR_LOCKED || e == ERR_SHUTDOWN;
}

static inline void backup_leaders_get(const struct backup_connection *l, uint32_t shards, uint64_t *out)
{
    memset(out, 0, ((size_t)shards + 1) * sizeof(*out));
    if (l->leaders != NULL) {
        l->leaders(l, shards, out);
    }
}

static inline MUST_CHECK enum err backup_tasks_run(const struct backup_connection *l, uint32_t threads, size_t n,
                                                   backup_task task, void *user, struct buf *why)
{
    if (l->parallel != NULL && n > 0) {
        return l->parallel(l, threads, n, task, user, why);
    }
    for (size_t i = 0; i < n; i++) {
        TRY(task(l, i, user, why));
    }
    return OK;
}

/* As backup_link.each, one shard after the other. */
static inline MUST_CHECK enum err backup_each_in_order(const struct backup_connection *l, uint32_t first, uint32_t last,
                                                       backup_step step, void *user, struct buf *why)
{
    for (struct shard_id shard = {first}; shard.v <= last; shard.v++) {
        TRY(step(l, shard, user, why));
    }
    return OK;
}
