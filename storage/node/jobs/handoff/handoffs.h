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

/* The state of the scan over one shard's handoffs, which is kept between calls. */
struct handoffs_walk {
    struct shard_id from;
    /* Only handoffs from log entries after this index are visited, and 0 means all of them. It is advanced to the
     * last index seen. */
    uint64_t after;
    /* The wall-clock time at which the copies that wait for a full mailbox were last considered. 0 means never. */
    uint64_t last_ms;
    /* True if some handoff failed or is waiting for mailbox space, so that all handoffs must be scanned again. */
    bool left;
    /* The wall-clock time at which all handoffs must be scanned again, because a scheduled or held one may be due. */
    uint64_t release_ms;
};

/* Delivers every handoff of the shard walk->from that is due. Each batch takes two rounds of commits, one to deliver
 * and one to remove the rows. Returns an error if some handoff must be retried, and ERR_UNAVAILABLE if this node
 * does not lead the shard or distrusts its clock. Returns early, between batches, if the atomic flag *stop is set. */
MUST_CHECK enum err handoffs_deliver(const struct worker *by, struct handoffs_walk *walk, const bool *stop);
/* Returns whether the handoff must wait because it is scheduled for later, is on hold, or is not yet due for another
 * attempt at a full mailbox. If so, records in `walk` that another scan is needed. */
bool handoffs_put_off(struct handoffs_walk *walk, const struct handoff_due *due, uint64_t now_ms);
/* Returns whether a copy that is waiting for space in a full mailbox should be attempted now. Each attempt writes a
 * log entry with the body, so the pauses grow with the copy's age, up to an eighth of that age. made_ms is when the
 * copy was created, and last_ms is when it was last considered, or 0 for never. All times are wall-clock times. */
bool handoffs_is_due(uint64_t made_ms, uint64_t last_ms, uint64_t now_ms);
