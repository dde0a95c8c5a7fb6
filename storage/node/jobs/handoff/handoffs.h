/* Delivers the handoffs of a shard to other shards (ARCHITECTURE, section 6.6), and copies for full mailboxes to its
 * own. Finds them in read snapshots, proposes the deliveries, then the removal of the handoffs. The maintenance thread
 * only; blocks. */
#pragma once

#include "storage/apply/delivery/handoff_due.h"
#include "storage/node/jobs/worker.h"

/* One walk over a shard's handoffs. */
struct handoffs_walk {
    struct shard_id from;
    uint64_t after;      /* only those of later entries; becomes the last one seen */
    uint64_t last_ms;    /* when the shard's waiting copies were last looked at, wall time; 0: never */
    bool left;           /* some could not be delivered, or wait: all are to be looked at again */
    uint64_t release_ms; /* of the first that is scheduled for later: all are looked at again then */
};

/* Delivers every handoff that can be delivered now, a batch with two commits at a time. Ends early, between batches,
 * when *stop (atomic) is set. */
MUST_CHECK enum err handoffs_deliver(const struct worker *by, struct handoffs_walk *walk, const bool *stop);
/* Whether a handoff has to wait. If so, the walk records when to come back. */
bool handoffs_put_off(struct handoffs_walk *walk, const struct handoff_due *due, uint64_t now_ms);
/* Whether a copy that waits for room in a full mailbox is to be tried. Each try is a log entry with its body, so the
 * pauses grow: they are an eighth of the copy's age at most. made_ms, last_ms: when the copy was made and last looked
 * at (0: never), wall time. */
bool handoffs_is_due(uint64_t made_ms, uint64_t last_ms, uint64_t now_ms);
