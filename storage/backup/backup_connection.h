/* The way to a running cluster, for what takes a backup of it or restores one into it. ctl implements it by RPC, and
 * the simulator by stepping its nodes. All functions block. A connection belongs to one thread. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/rpc/method_call.h"

struct backup_connection;

/* The work on one shard, with a connection and a `why` of its own. */
typedef enum err (*backup_step)(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why);

struct backup_connection {
    void *ctx;
    /* Asks the shard's leader, and asks again for some minutes after a temporary error or ERR_LOCKED. The reply is
     * valid until the next call. attach (may be NULL) is emptied, and gets the reply's attachment.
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
};

/* As backup_link.each, one shard after the other. */
static inline MUST_CHECK enum err backup_each_in_order(const struct backup_connection *l, uint32_t first, uint32_t last,
                                                       backup_step step, void *user, struct buf *why)
{
    for (struct shard_id shard = {first}; shard.v <= last; shard.v++) {
        TRY(step(l, shard, user, why));
    }
    return OK;
}
