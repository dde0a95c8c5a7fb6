/* This module builds the summaries that mailboxes created before LEVEL_SUMMARIES lack
 * (storage/apply/account/summarizing.h), in the shards that this node leads. A summary stores a mailbox's UIDs, and
 * its unseen and deleted messages, as ranges.
 *
 * Guarantees: A shard is scanned when this node becomes its leader, and again every 15 minutes, because an account
 * without summaries may move in. New steps are started for at most 100 ms per tick.
 *
 * Threads: Only the housekeeper thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed step is retried at the next tick. After a change of leader, the scan starts from the beginning. */
#pragma once

#include "storage/apply/account/summarizing.h"
#include "storage/node/jobs/worker.h"

/* The state of the scan of one shard for mailboxes that lack a summary (their UIDs, and their unseen and deleted
 * messages, stored as ranges). Initialize it to all zeros. */
struct summaries_pass {
    uint64_t term;    /* The Raft term in which this node leads the shard. */
    uint64_t rest_ms; /* The monotonic time before which the scan does not begin. */
    uint64_t steps;   /* Number of log entries that this scan has committed so far. */
    struct summarizing_place at;
};

/* For about 100 ms, proposes log entries that build missing mailbox summaries. A summary stores a mailbox's UIDs,
 * and its unseen and deleted messages, as ranges. `passes` is an array indexed by shard. */
void summaries_tick(const struct worker *by, struct summaries_pass *passes);
