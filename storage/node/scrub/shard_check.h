/* The online check (`ctl shard check`): a thread that runs storage_check on a frozen view of one replica, at a bounded
 * rate, while the replica serves. A node runs one check at a time, and remembers the last one until it stops. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/damage.pb-c.h"
#include "storage/node/local/node_common.h"

struct shard_check;

MUST_CHECK enum err shard_check_new(const struct node_common *n, struct shard_check **out);
/* The volume's thread runs from before shard_check_start until after shard_check_stop. The last two take NULL. */
MUST_CHECK enum err shard_check_start(struct shard_check *c);
void shard_check_stop(struct shard_check *c);
void shard_check_free(struct shard_check *c);

/* --- any thread --- */

/* Begins a check, unless one of this shard is running. bytes_per_s 0: the default rate. ERR_NOTFOUND: the node has no
 * such replica. ERR_LOCKED: another shard is being checked. */
MUST_CHECK enum err shard_check_begin(struct shard_check *c, struct shard_id shard, uint64_t bytes_per_s);
/* Ends the running check soon, if it is that of this shard. */
void shard_check_cancel(struct shard_check *c, struct shard_id shard);
/* Describes the running or the last check, in the arena. *out is untouched if there was none. */
MUST_CHECK enum err shard_check_status(struct shard_check *c, struct arena *arena, Pb__ShardCheck **out);
