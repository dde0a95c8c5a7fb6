/* What the leader of a handoff's source decides, without threads, sockets and clocks. It finds handoffs by
 * storage/apply/delivery/handoff_due.h. now_ms is its wall clock, and level the cluster's. */
#pragma once

#include "storage/apply/delivery/handoff_due.h"

/* Makes the request of handoff_due_next an attempt that gets a receipt, if the level allows it. source: the
 * snapshot in which the handoff was found. Each try needs a new one. */
MUST_CHECK enum err handoff_driver_attempt_add(const struct store *source, struct shard_id from,
                                               const struct handoff_due *due, uint8_t level, struct buf *op);
/* Appends the packed OpHandoffDone for a handoff whose target has delivered it or has finally refused it. */
MUST_CHECK enum err handoff_driver_done(const struct handoff_due *due, enum err status, struct slice result,
                                        struct buf *out);

/* Whether another try may bring another answer. */
bool handoff_driver_is_temporary(enum err e);
/* Whether a copy for a full mailbox may wait on. */
bool handoff_driver_room_may_come(const struct handoff_due *due, uint64_t now_ms, uint8_t level);
/* Whether the handoff is tried again after this status. */
bool handoff_driver_may_retry(const struct handoff_due *due, enum err status, uint64_t now_ms, uint8_t level);

/* --- handoffs that were made below LEVEL_HANDOFF_RECEIPTS, or restored --- */

/* Whether the dedupe record of an earlier try may have expired. */
bool handoff_driver_may_lack_record(const struct handoff_due *due, uint64_t now_ms);
/* Whether the forwarding row of one of its accounts may be missing. */
bool handoff_driver_may_lack_forwarding(const struct handoff_due *due, uint64_t now_ms, uint8_t level);
