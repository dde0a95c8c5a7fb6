/* Tells callers whether the result of volume_replica_bytes is complete. It is too small while a replica's rows are
 * being recounted, for example after a restore.
 *
 * Guarantees: The result is updated after each commit of the replica and after each step of a recount.
 *
 * Threads: Any thread may call the function. It takes no lock.
 *
 * Failures: The function cannot fail. */
#pragma once

#include "replication/volume.h"

/* Returns true if volume_replica_bytes includes all rows of the shard's replica. Returns false while the rows are
 * being counted, or if this node has no replica of the shard. */
bool volume_replica_counted(struct volume *v, struct shard_id shard);
