/* Proposes the steps that give summaries to mailboxes from before LEVEL_SUMMARIES
 * (storage/apply/account/summarizing.h), in the shards that this node leads. A shard is looked through when the node
 * begins to lead it, and again now and then, since an account may move in before it has its summaries. The
 * housekeeping thread. */
#pragma once

#include "storage/apply/account/summarizing.h"
#include "storage/node/jobs/worker.h"

/* A pass through one shard. All zero at first. */
struct summaries_pass {
    uint64_t term;    /* in which this node leads the shard */
    uint64_t rest_ms; /* monotonic: the pass does not begin earlier */
    uint64_t steps;   /* proposed so far */
    struct summarizing_place at;
};

/* Works for a small part of a second. passes: one for each shard. */
void summaries_tick(const struct worker *by, struct summaries_pass *passes);
