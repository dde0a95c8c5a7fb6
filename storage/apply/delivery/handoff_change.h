/* The part of OpQueueChange (op/queue_change.c) that concerns handoffs. Those of one message have the index of its
 * entry, and are changed together. A handoff keeps its name, so it is applied once even if an attempt is under way. */
#pragma once

#include "storage/apply/queue/queue_work.h"

/* For commit. Handoffs that are gone, and those that the command does not apply to, are left out. */
MUST_CHECK enum err handoffs_change(struct queue_work *q, const Pb__OpQueueChange *req, char *reason,
                                    Pb__OpQueueChangeResult *io);
/* For a promotion: all mail that this handoff brings into a queue will start on hold. */
MUST_CHECK enum err handoff_hold_outgoing(struct queue_work *q, uint64_t index, uint32_t slot, char *reason);
