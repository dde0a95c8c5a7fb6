/* This module proposes the purges that remove a shard's obsolete data: the remains of deleted mailboxes and removed
 * accounts, expired deduplication records, and abandoned uploads and copies. Each step is one log entry.
 *
 * Guarantees: One call proposes at most 100 steps. A scan reads pages of every account, so each complete scan is
 * followed by a pause of 2 s per account, and at most ten minutes.
 *
 * Threads: Only the housekeeper thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: An error ends the call, and the remaining work is found again later. The scan's position is kept only in
 * memory, so it starts from the beginning after a restart. */
#pragma once

#include "storage/driver/housekeeping.h"
#include "storage/node/jobs/worker.h"

/* The state of the scan of one shard's accounts for obsolete data. Initialize it to all zeros. */
struct purge_walk {
    struct housekeeping at;
    /* Number of times that this scan has gone back to revisit accounts. It does so after each purge step that names
     * accounts, because one step may not remove all of their obsolete rows. */
    uint32_t repeats;
    uint64_t ended_wall_ms; /* The wall-clock time at which the last scan ended. */
    uint64_t rest_ms;       /* The pause between the end of the last scan and the start of the next. */
};

/* Finds the next step that removes obsolete data from the shard, by calling housekeeping_purge_due, and advances the
 * scan of the shard's accounts. During the pause between two scans, it looks only for work that can be found without
 * scanning the accounts. */
MUST_CHECK enum err purge_walk_next(struct purge_walk *walk, struct kv_txn *t, const uint8_t prefix[5],
                                    uint64_t wall_ms, uint8_t level, struct housekeeping_purge *out);

/* Proposes up to 100 log entries that remove obsolete data from `shard`, such as the remains of deleted mailboxes.
 * *io_walk keeps the position of the scan between calls, and must start as all zeros. Returns ERR_UNAVAILABLE if
 * this node does not lead the shard. */
MUST_CHECK enum err purge_due_run(const struct worker *by, struct shard_id shard, struct purge_walk *io_walk);
