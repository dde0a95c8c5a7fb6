/* Mail for remote and held accounts (deploy/docs/QUEUE.md). It waits in the recipient's own queue, under the site
 * QUEUE_SITE_REMOTE_NAME. One message of an account has the turn, and may be leased. The others are WAITING with the
 * due time QUEUE_DUE_NEVER. So the mail keeps its order, and a change of the account's state touches one parcel.
 * For commit: only the store can fail. */
#ifndef STORAGE_APPLY_SOURCE_MAIL_H
#define STORAGE_APPLY_SOURCE_MAIL_H

#include "storage/apply/delivery.h"
#include "storage/apply/queue_work.h"

#ifdef __cplusplus
extern "C" {
#endif

/* These two need that no queue_work is open. */

/* Queues the recipient's copy of a delivery. */
MUST_CHECK enum err source_mail_add(struct op_context *ox, struct delivery *d, struct op_account *a,
                                    const Pb__Recipient *r);
/* Call it when the account has become remote, local, held or released. Its oldest message is due as soon as it may
 * leave, and all lifetimes begin again. */
MUST_CHECK enum err source_mail_resume(struct op_context *ox, struct account_id a);

/* Call it after each change of such a parcel. It passes the turn on if the parcel is gone or held by the operator, and
 * puts the parcel in line if it does not have the turn. */
MUST_CHECK enum err source_mail_changed(struct queue_work *q, struct parcel_id id);
/* Makes a due parcel wait for the end of its account's hold, if there is one. */
MUST_CHECK enum err source_mail_keep_back(struct queue_work *q, const struct parcel *p, bool *out_kept);
/* Call it after a relay's result TRIED was stored. It dates the account's mail, and lets the next message pass. */
MUST_CHECK enum err source_mail_tried(struct queue_work *q, const Pb__QueueResult *result);
/* For a parcel whose expiry has come: moves that if the account is held, or was so within a lifetime. */
MUST_CHECK enum err source_mail_extend(struct queue_parcel *p);
/* The reason for the delay of a parcel that has not been tried. */
MUST_CHECK enum err source_mail_delay_reason(const struct queue_parcel *p, Pb__QueueReply **out);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_APPLY_SOURCE_MAIL_H */
