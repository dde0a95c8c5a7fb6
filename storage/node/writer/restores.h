/* This module does the writer thread's work while a backup is restored into the running cluster
 * (deploy/docs/adr/0008). It tells the volume that a restore is in progress, and advances each shard's Raft log past
 * the indexes that the backup contains.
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

/* Passes the cluster's restore state to the volume, and exports it as metrics. While a backup is being loaded, the
 * volume keeps the Raft logs short, because their entries only duplicate the state. */
void restores_set(const struct node_common *n, struct node_table *table);
/* Performs one step towards the log index that the restore requires for `shard`, which this node must lead. Returns
 * true if the log has not reached that index yet or the step failed. The caller must then leave the group's
 * membership unchanged. */
bool restores_skip(const struct node_common *n, struct shard_id shard);
