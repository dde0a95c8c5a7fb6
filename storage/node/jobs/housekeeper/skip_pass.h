/* This module advances the UIDs and MODSEQs of all accounts after a cluster has started on copied data directories.
 * The copies may be older than a state that clients have seen, so the next numbers may already have been used.
 *
 * Guarantees: When the pass is complete, every shard has either been advanced or been named in an error in the log.
 *
 * Threads: The leader of the directory shard runs the pass on the housekeeper thread, and each step blocks on its
 * proposals.
 *
 * Failures: A shard whose step fails is retried in the next step, unless skip_pass_step abandons it. Progress is
 * kept in memory, so a new leader starts again, which only skips more numbers. */
#pragma once

#include "storage/node/jobs/worker.h"

#define SKIP_PASS_SHARDS 64 /* The number of shards that are processed in parallel. */

/* The progress of a pass that advances the next UIDs and MODSEQs of all accounts, so that a cluster which was
 * started on copied data does not reuse any. Initialize it to all zeros. */
struct skip_pass {
    uint32_t last_shard; /* The highest shard number that has been assigned to an element of `cursors`. */
    struct skip_cursor {
        struct shard_id shard;
        /* The account at which the shard's next step begins, or 0 if the cursor is unused. */
        uint64_t next_account;
    } cursors[SKIP_PASS_SHARDS];
};

/* Proposes, in each of several shards, one log entry that advances the next UIDs and MODSEQs of some accounts, and
 * blocks until all of those shards have answered. Returns ERR_NOTFOUND when all shards are finished, and
 * ERR_UNAVAILABLE if no shard made progress. A shard with damaged rows is skipped, and an error is logged. If
 * is_overdue is true, a shard that fails for any other reason is skipped too. */
MUST_CHECK enum err skip_pass_step(const struct worker *by, struct skip_pass *pass, bool is_overdue);
