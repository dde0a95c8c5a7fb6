/* This module does the writer thread's work while a backup is restored into the running cluster
 * (deploy/docs/adr/0008). It tells the replication layer that a restore is in progress, and advances each shard's
 * Raft log past the log indexes that the backup contains.
 *
 * Guarantees: A shard's log is advanced only while the restore is wiping that shard, and by at most one step per
 * call.
 *
 * Threads: Only the writer thread may call these functions.
 *
 * Failures: A step that fails is retried at the next call, and unexpected errors are logged. The target index is
 * stored in the shard, so a new leader continues the work. */
#pragma once

#include "storage/node/cluster/node_table.h"
#include "storage/node/local/node_common.h"

/* Tells the replication layer whether a backup is being restored into the cluster, and exports that as metrics.
 * While a backup is being loaded, the Raft logs are kept short. Their entries would only hold a second copy of the
 * rows that are being loaded into the store. A promoted site keeps its logs for its first backup, so call this before
 * any turn that follows a start or a change of the directory. */
void restores_set(const struct node_common *n, struct node_table *table);
/* During a restore, the Raft log of each shard must be advanced past the log indexes that the backup contains. This
 * function performs one step of that for `shard`, which this node must lead. Returns true if the log has not reached
 * the required index yet or the step failed. The caller must then leave the Raft group's membership unchanged. */
bool restores_skip(const struct node_common *n, struct shard_id shard);
