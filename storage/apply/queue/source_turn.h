/* The order and the lifetime of the mail that source_mail.h has queued. One message of an account has the turn, and may
 * be leased. The others are WAITING with the due time QUEUE_DUE_NEVER. So the mail keeps its order, and a change of the
 * account's state touches one parcel. For commit: only the store can fail. */
#pragma once

#include "storage/apply/queue/queue_work.h"
#include "storage/queue/source_queue.h"

/* The expiry of mail for which no relay has reported a lifetime yet. It is looked at again then, and not given up. */
#define SOURCE_MAIL_UNDATED_MS (UINT64_C(5) * 24 * 3600 * 1000)

/* Call it after each change of such a parcel. It passes the turn on if the parcel is gone or held by the operator, and
 * puts the parcel in line if it does not have the turn. */
MUST_CHECK enum err source_turn_changed(struct queue_work *q, struct parcel_id id);
/* Makes a due parcel wait for the end of its account's freeze, if there is one. */
MUST_CHECK enum err source_turn_keep_back(struct queue_work *q, const struct parcel *p, bool *out_kept);
/* Call it after a relay's result TRIED was stored. It dates the account's mail, and lets the next message pass. */
MUST_CHECK enum err source_turn_tried(struct queue_work *q, const Pb__QueueResult *result);
/* For a parcel whose expiry has come: moves that if the account is frozen, or was so within a lifetime. */
MUST_CHECK enum err source_turn_extend(struct queue_parcel *p);
/* Gives the turn to the oldest message, unless one is leased. queue: the account's, which has a turn. */
MUST_CHECK enum err source_turn_resume(struct queue_work *q, struct account_id a, struct source_queue *queue);
/* Whether a delivery counts that is reported after its lease. ERR_STALE: it does not, since the copy may have reached
 * the source after the last import of a switch. The parcel is in doubt then, so the next attempt looks for the copy. */
MUST_CHECK enum err source_turn_check_late(const struct queue_parcel *p);
