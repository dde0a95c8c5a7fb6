/* Releases the receipts of handoffs (storage/apply/delivery/handoff_receipt.h). Every ten minutes a shard's leader asks
 * the sources of its receipts which handoffs have ended, and deletes those once all replicas of the source have the
 * end. So `ctl cluster recover` finds a handoff's end or its receipt on whichever node is left. The housekeeping
 * thread. */
#pragma once

#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/node/jobs/worker.h"

/* A shard's walk over its receipts. It begins as all zero. */
struct handoff_receipts_walk {
    struct handoff_receipt_place at;
    uint64_t ended_wall_ms;     /* of the last walk; 0: one is due, or under way */
    struct ended_page *waiting; /* for the replicas of their sources */
    uint64_t asked_ms;          /* for those pages; monotonic */
};

/* Goes on with the walk, for some pages at most. The receipts of a source that does not answer, or one of whose
 * replicas is behind, stay for the next walk. ERR_UNAVAILABLE: this node does not lead the shard. */
MUST_CHECK enum err handoff_receipts_run(const struct worker *by, struct shard_id shard,
                                         struct handoff_receipts_walk *walk);
void handoff_receipts_walk_fini(struct handoff_receipts_walk *walk);
