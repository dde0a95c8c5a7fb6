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

/* The state of the scan over one shard's accounts. Initialize it to all zeros. */
struct purge_walk {
    struct housekeeping at;
    /* How often this scan has returned to the accounts of a step, which may have left rows for another step. */
    uint32_t repeats;
    uint64_t ended_wall_ms; /* The wall-clock time at which the last scan ended. */
    uint64_t rest_ms;       /* The pause between the end of the last scan and the start of the next. */
};

/* Finds the shard's next purge step by calling housekeeping_purge_due, and advances the scan. During the pause
 * between scans, it looks only for work that needs no scan of the accounts. */
MUST_CHECK enum err purge_walk_next(struct purge_walk *walk, struct kv_txn *t, const uint8_t prefix[5],
                                    uint64_t wall_ms, uint8_t level, struct housekeeping_purge *out);

/* Proposes the purge steps that are due in `shard`, at most 100. *io_walk keeps the scan's state between calls, and
 * must start as all zeros. Returns ERR_UNAVAILABLE if this node does not lead the shard. */
MUST_CHECK enum err purge_due_run(const struct worker *by, struct shard_id shard, struct purge_walk *io_walk);
