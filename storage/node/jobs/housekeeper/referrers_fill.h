/* This module builds the directory's index of referrers, which finds aliases and grants by the addresses that they
 * name (storage/directory/referrers.h). That is needed after an upgrade, and after the restore of a backup that
 * lacks the index.
 *
 * Guarantees: In each tick, the module starts new log entries for at most 100 ms. It proposes nothing if the index is
 * complete, or while the cluster's feature level is below LEVEL_REFERRERS.
 *
 * Threads: Only the housekeeper thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed step is retried at the next tick. The progress is stored in the directory, so a new leader
 * continues the work. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Builds the directory's reverse index from addresses to the aliases and grants that name them. If this node leads
 * the directory shard and the index is incomplete, it proposes indexing steps for about 100 ms, and blocks until
 * they are committed. */
void referrers_fill_tick(const struct worker *by);
