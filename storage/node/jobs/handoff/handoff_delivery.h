/* The delivery of one handoff to its target shard: the operation, and the body where the operation finds it. The
 * maintenance thread only; blocks. */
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
    uint64_t staged_index; /* of the reservation that account 0 has for it in the target; 0: none */
    bool tried;            /* it was proposed: the step has a status */
    bool settled;          /* delivered or finally refused: the row may go */
    bool unverified;       /* an earlier try may have delivered it, and left no evidence */
};

void handoff_delivery_init(struct handoff_delivery *d, const struct worker *by, struct shard_id from,
                           const uint8_t prefix[5]);
void handoff_delivery_fini(struct handoff_delivery *d);
/* Makes room for another handoff. */
void handoff_delivery_reset(struct handoff_delivery *d);

/* Makes `op` and `body` ready to be proposed. *out_known: that need not be done, since the step
 * has its status already. */
MUST_CHECK enum err handoff_delivery_prepare(struct handoff_delivery *d, bool *out_known);
/* After a failed try: gives the staged body back. Else the tries for one full mailbox would use up the shard's budget.
 */
void handoff_delivery_unstage(struct handoff_delivery *d);
/* Whether the handoff is tried again after such a failure. */
bool handoff_delivery_may_retry(const struct handoff_delivery *d, enum err e);
