/* What becomes of a parcel's recipients: they wait, are held, or leave the queue, and their sender is told as NOTIFY
 * asks (RFC 3461, 5.2). For commit: only the store can fail. */
#ifndef STORAGE_APPLY_QUEUE_LIFETIME_H
#define STORAGE_APPLY_QUEUE_LIFETIME_H

#include "storage/apply/queue_work.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Copies a text from a request: cut to bytes_max between two characters, with spaces for control codes. */
MUST_CHECK enum err queue_text(struct op_context *ox, const char *text, size_t bytes_max, char **out);
/* A reply of our own. */
MUST_CHECK enum err queue_reply_new(struct op_context *ox, const char *status, const char *text, Pb__QueueReply **out);
/* A reply from a request, cut to what a row takes. `status` stands in where it has none, or is NULL. */
MUST_CHECK enum err queue_reply_copy(struct op_context *ox, const Pb__QueueReply *reply, const char *status,
                                     Pb__QueueReply **out);

/* Whether the sender wants to hear of this action. notify: of the recipient. */
bool queue_notice_wanted(const Pb__QueueMessage *message, uint32_t notify, Pb__QueueAction action);
/* Adds a notice to the message. It waits a little for more outcomes, so that they share a DSN. */
MUST_CHECK enum err queue_notice_add(struct queue_mail *m, const Pb__QueueParcel *content);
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
/* Removes all recipients. Only the trace tells of it. */
MUST_CHECK enum err queue_parcel_drop(struct queue_parcel *p, const char *reason);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_APPLY_QUEUE_LIFETIME_H */
