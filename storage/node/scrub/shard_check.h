/* This module runs the online consistency check (`ctl shard check`). A thread runs storage_check on an unchanging
 * view of one replica (frozen_view.h), at a limited rate, while the replica keeps serving.
 *
 * Guarantees: A node runs one check at a time. The check changes no data, and ends each LMDB read transaction after
 * about 50 ms or 1 MiB. The first 100 findings are logged and kept for the status.
 *
 * Threads: The pb-check thread runs at low priority. Any thread may begin, cancel or query a check, under a mutex.
 *
 * Failures: A check ends without a verdict if it is cancelled, if the replica is replaced, if it meets a damaged
 * row, or if the old values of changed rows exceed 256 MiB. The status then gives the reason. Only the last check's
 * result is kept, and it is lost when the node stops. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/damage.pb-c.h"
#include "storage/node/local/node_common.h"

struct shard_check;

MUST_CHECK enum err shard_check_new(const struct node_common *n, struct shard_check **out);
/* Starts the thread that runs consistency checks of shards. The writer thread must be running until shard_check_stop
 * has returned. */
MUST_CHECK enum err shard_check_start(struct shard_check *c);
/* Cancels any running check, and joins the thread. `c` may be NULL, here and in shard_check_free. */
void shard_check_stop(struct shard_check *c);
void shard_check_free(struct shard_check *c);

/* --- Any thread may call the following functions. --- */

/* Starts a consistency check of this node's replica of `shard`, or returns OK if one is already running for it. If
 * bytes_per_s is 0, the default read rate is used. Returns ERR_NOTFOUND if this node has no replica of the shard,
 * and ERR_LOCKED if another shard is being checked. */
MUST_CHECK enum err shard_check_begin(struct shard_check *c, struct shard_id shard, uint64_t bytes_per_s);
/* Asks the running check to stop if it is checking `shard`. Does not wait for the check to end. */
void shard_check_cancel(struct shard_check *c, struct shard_id shard);
/* Sets *out to the status of the running check, or else of the last one, allocating from `arena`. Leaves *out
 * unchanged if there has been no check. */
MUST_CHECK enum err shard_check_status(struct shard_check *c, struct arena *arena, Pb__ShardCheck **out);
