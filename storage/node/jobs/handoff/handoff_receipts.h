/* This module deletes handoff receipts that are no longer needed. A receipt is the row by which a target shard
 * recognizes a handoff that it has already applied (storage/apply/delivery/handoff_receipt.h). Every ten minutes, a
 * shard's leader asks the source shards of its receipts which handoffs have ended.
 *
 * Guarantees: A receipt is deleted only after every replica of the source shard has the entry that ended the
 * handoff. So whichever node survives, `ctl cluster recover` finds either the handoff's end or its receipt.
 *
 * Threads: Only the housekeeper thread calls this module. A call blocks on reads from other nodes and on its
 * proposals.
 *
 * Failures: If a source shard does not answer or one of its replicas is behind, its receipts are kept until the next
 * scan. */
#pragma once

#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/node/jobs/worker.h"

/* The state of a scan over one shard's receipts, the rows by which it recognizes mail that another shard has already
 * passed to it. Initialize it to all zeros. */
struct handoff_receipts_walk {
    struct handoff_receipt_place at;
    uint64_t ended_wall_ms; /* When the last scan ended. 0 means that a scan is due or in progress. */
    /* Batches of handoffs (mail passed here from another shard) that their source shard has finished. The rows that
     * detect a repeat of these handoffs can be deleted once all replicas of the source shard have caught up. */
    struct ended_page *waiting;
    /* The monotonic time at which this node asked the source shards which of their handoffs (mail passed to this
     * shard) are finished. The answers are kept in the `waiting` list. */
    uint64_t asked_ms;
};

/* Deletes the shard's receipts that are no longer needed, scanning at most 20 batches per call. A receipt is the row
 * by which the shard recognizes mail that another shard, the source, has already passed to it. If a source shard
 * does not answer or one of its replicas is behind, the receipts for that source stay until the next scan. Returns
 * ERR_UNAVAILABLE if this node does not lead the shard. */
MUST_CHECK enum err handoff_receipts_run(const struct worker *by, struct shard_id shard,
                                         struct handoff_receipts_walk *walk);
void handoff_receipts_walk_fini(struct handoff_receipts_walk *walk);
