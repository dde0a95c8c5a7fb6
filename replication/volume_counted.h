/* Tells callers whether the result of volume_replica_bytes is complete. It is too small while a replica's rows are
 * being recounted, for example after a restore.
 *
 * Guarantees: The answer is that of the last commit or counting step, and can change at any time.
 *
 * Threads: Any thread may call the function. It takes no lock.
 *
 * Failures: The function cannot fail. */
#pragma once

#include "replication/volume.h"

/* Returns true if volume_replica_bytes includes all rows of the shard's replica. Returns false while the rows are
 * being counted, or if this node has no replica of the shard. */
bool volume_replica_counted(struct volume *v, struct shard_id shard);
