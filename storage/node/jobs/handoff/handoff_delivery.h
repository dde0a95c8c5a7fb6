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
    /* Identifies the mail body that was uploaded to the target shard ahead of the delivery, if the upload belongs to
     * the shard itself (account 0) rather than to a recipient. It is 0 if there is no such upload. */
    uint64_t staged_index;
    /* True once the delivery has been proposed, or its result was found to be known from an earlier attempt. The
     * `step` field then receives the delivery's status. */
    bool tried;
    /* True if the handoff (mail for another shard) was delivered or permanently refused, so that its row may be
     * removed from the source shard. */
    bool settled;
    /* True if an earlier attempt may have delivered this mail without leaving a record, so that the recipient may
     * get it twice. */
    bool unverified;
};

void handoff_delivery_init(struct handoff_delivery *d, const struct worker *by, struct shard_id from,
                           const uint8_t prefix[5]);
void handoff_delivery_fini(struct handoff_delivery *d);
/* Clears `d` so that it can be used to deliver another handoff (mail that one shard must pass to another). */
void handoff_delivery_reset(struct handoff_delivery *d);

/* Prepares d->op and d->body for proposing the delivery to the target shard. A large mail body is first uploaded to
 * that shard. Sets *out_known to true if the delivery's outcome is already known, from an earlier attempt or a
 * permanent refusal. d->step then holds the status, and the caller must not propose the delivery. The caller must
 * initialize *out_known to false. */
MUST_CHECK enum err handoff_delivery_prepare(struct handoff_delivery *d, bool *out_known);
/* After a failed delivery attempt, releases the mail body that was uploaded to the target shard for it
 * (d->staged_index). Otherwise repeated attempts to deliver to one full mailbox would use up the space that the
 * target shard allows for uploads. */
void handoff_delivery_unstage(struct handoff_delivery *d);
/* Returns whether the delivery to the target shard should be retried after an attempt that ended with the status
 * `e`. */
bool handoff_delivery_may_retry(const struct handoff_delivery *d, enum err e);
