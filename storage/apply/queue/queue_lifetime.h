/* What becomes of a parcel's recipients: they wait, are held, or leave the queue, and their sender is told as NOTIFY
 * asks (RFC 3461, 5.2). For commit: only the store can fail. */
#pragma once

#include "storage/apply/queue/queue_notice.h"

/* A promoted site holds the mail that it has inherited, for this long at least. */
#define QUEUE_INHERITED_MS (UINT64_C(7) * 24 * 3600 * 1000)
#define QUEUE_INHERITED_REASON "inherited from the old site, which may have sent it"

/* Makes a notice of those of the recipients for which one is wanted. A failure that the sender does not hear of is
 * left to queue_failure.h. There is no notice of a notice. */
MUST_CHECK enum err queue_parcel_notify(struct queue_parcel *p, struct rcpt_set who, Pb__QueueAction action,
                                        Pb__QueueReply *reply);

/* Makes a parcel due after wait_ms: not before its message's release, and not after its expiry. */
void queue_schedule(const struct queue_mail *m, uint64_t wait_ms, struct parcel_row *row);
/* Warns of the delay, or gives up, if the time for that has come. The parcel must not be leased. */
MUST_CHECK enum err queue_parcel_age(struct queue_parcel *p);
/* Carries out the parcel's order, whose reason is the text of its reply. The parcel must not be leased. */
MUST_CHECK enum err queue_parcel_obey(struct queue_parcel *p);
