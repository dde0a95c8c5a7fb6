/* This module delivers a shard's handoffs (ARCHITECTURE, section 6.6). A handoff is a stored row with mail that the
 * shard has accepted but not yet delivered, either because the recipient is in another shard or because the
 * recipient's mailbox is full. The module reads the handoffs from snapshots, proposes their deliveries in batches,
 * and then proposes the removal of their rows.
 *
 * Guarantees: A row is removed only after its delivery has succeeded or was permanently refused. Every attempt uses
 * the same request id, so the target can recognize a retry.
 *
 * Threads: Only the maintenance thread may call handoffs_deliver, which blocks on its proposals.
 *
 * Failures: After a temporary error, a crash or a change of leader, the row remains and the handoff is retried. A
 * permanent refusal is logged. Nothing is delivered while this node distrusts its clock, because scheduled mail
 * could be sent too early. */
#pragma once

#include "storage/apply/delivery/handoff_due.h"
#include "storage/node/jobs/worker.h"

/* The state of the scan over one shard's handoffs (mail that the shard has accepted but not yet delivered). It is
 * kept between calls to handoffs_deliver. */
struct handoffs_walk {
    struct shard_id from;
    /* The scan visits only the undelivered mail that was created by log entries after this index. 0 means that it
     * visits all of it. The scan advances this field to the last index that it has seen. */
    uint64_t after;
    /* The wall-clock time at which the scan last checked whether to retry the messages that are waiting for space in
     * a full mailbox. 0 means never. */
    uint64_t last_ms;
    /* True if some delivery failed or is waiting for mailbox space, so that all of the shard's undelivered mail must
     * be scanned again. */
    bool left;
    /* The wall-clock time at which all of the shard's undelivered mail must be scanned again, because a message that
     * is scheduled for later or is on hold may then be due. */
    uint64_t release_ms;
};

/* Delivers every due handoff (mail that was accepted but not yet delivered) of the shard walk->from. Each batch
 * needs two rounds of commits, one to deliver the mail and one to remove the handoffs' rows. Returns an error if
 * some handoff must be retried, and ERR_UNAVAILABLE if this node does not lead the shard or its wall clock may be
 * far ahead. Returns early, between batches, if the atomic flag *stop is set. */
MUST_CHECK enum err handoffs_deliver(const struct worker *by, struct handoffs_walk *walk, const bool *stop);
/* Returns whether delivery of the stored mail `due` must wait because it is scheduled for later, is on hold, or is
 * not yet due for another attempt to deliver to a full mailbox. If so, records in `walk` that another scan is
 * needed. */
bool handoffs_put_off(struct handoffs_walk *walk, const struct handoff_due *due, uint64_t now_ms);
/* Returns whether delivery of a message that is waiting for space in a full mailbox should be retried now. Each
 * attempt writes a log entry that contains the mail body, so the pause between attempts grows with the waiting time,
 * up to an eighth of that time. made_ms is when the message began to wait, and last_ms is when a retry was last
 * considered, or 0 for never. All times are wall-clock times. */
bool handoffs_is_due(uint64_t made_ms, uint64_t last_ms, uint64_t now_ms);
