/* This module prepares the delivery of one handoff, which is mail that one shard has accepted and must pass to
 * another. It attaches the message body to the operation, or uploads a large body to the target shard in chunks
 * beforehand (staging).
 *
 * Guarantees: If the local replica of the target already has the result of an earlier attempt, a large body is not
 * uploaded again. The module never removes the handoff's row.
 *
 * Threads: Only the maintenance thread may call these functions. They block on proposals and on calls to other
 * nodes.
 *
 * Failures: If preparation fails, the handoff stays stored and is retried later. The space that a failed upload
 * reserved in the target is released, or expires if that fails too. */
#pragma once

#include "proto/base/buf.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/node/jobs/propose_wait.h"

struct handoff_delivery {
    const struct worker *by;
    struct shard_id from;
    uint8_t prefix[5];
    struct handoff_due due;
    struct buf op;
    struct buf body;
    struct buf result;
    struct propose_step step;
    /* Index of the body that was staged in the target shard under account 0, or 0 if there is none. */
    uint64_t staged_index;
    /* True once the delivery was proposed or its result was already known, so that `step` will have a status. */
    bool tried;
    /* True if the handoff was delivered or permanently refused, so that its row may be removed. */
    bool settled;
    /* True if an earlier attempt may have delivered the handoff without leaving a record, so that it may arrive
     * twice. */
    bool unverified;
};

void handoff_delivery_init(struct handoff_delivery *d, const struct worker *by, struct shard_id from,
                           const uint8_t prefix[5]);
void handoff_delivery_fini(struct handoff_delivery *d);
/* Clears `d` so that it can be used for another handoff. */
void handoff_delivery_reset(struct handoff_delivery *d);

/* Prepares d->op and d->body for the proposal, and uploads a large body to the target shard first. Sets *out_known
 * to true if the outcome is already known, from an earlier attempt or a permanent refusal. d->step then has the
 * status, and nothing must be proposed. The caller must initialize *out_known to false. */
MUST_CHECK enum err handoff_delivery_prepare(struct handoff_delivery *d, bool *out_known);
/* Releases the body that was staged in the target shard, after a failed attempt. Otherwise repeated attempts for one
 * full mailbox would use up that shard's budget for uploads. */
void handoff_delivery_unstage(struct handoff_delivery *d);
/* Returns whether the handoff should be retried after an attempt that ended with the status `e`. */
bool handoff_delivery_may_retry(const struct handoff_delivery *d, enum err e);
