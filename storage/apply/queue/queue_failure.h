/* Decides who is notified of a failed recipient (deploy/docs/NOTICES.md): the sender, else the account that the mail
 * was for. If neither can be told, the mail is held. From LEVEL_NOTICES on. For commit: only the store can fail. */
#pragma once

#include "storage/apply/queue/queue_work.h"

/* What is tried for a failure, in this order. */
enum failure_step { FAILURE_NOTIFY_SENDER, FAILURE_NOTIFY_OWNER, FAILURE_HOLD, FAILURE_TRACE_ONLY };

struct queue_failure {
    /* The recipients, their reply and their owner. That of a copy for a mailbox has no domain, and one recipient. */
    Pb__QueueParcel parcel;
    enum failure_step first; /* the steps before it have failed, or do not apply */
    bool expendable;         /* also if the message's flags do not say so */
};

/* Whether queue_failure_add would add a parcel, so that the message has to be in the queue. */
bool queue_failure_needs_message(const struct queue_mail *m, const struct queue_failure *f);
/* Adds notices and held parcels to the message. */
MUST_CHECK enum err queue_failure_add(struct queue_mail *m, const struct queue_failure *f);
/* The same for recipients of a parcel. The caller removes them from it. */
MUST_CHECK enum err queue_failure_of_parcel(struct queue_parcel *p, struct rcpt_set who, Pb__QueueReply *reply);
/* Removes a notice that cannot be delivered. If it tells of a failure, the next step takes its place. */
MUST_CHECK enum err queue_failure_of_notice(struct queue_parcel *p, const char *reason);
/* The parcel's account is removed. What others wrote, or were to get, fails in the shard's own queue. The caller
 * deletes the parcel. out_copied: the message was copied for that. */
MUST_CHECK enum err queue_failure_of_removed(const struct queue_parcel *p, bool *out_copied);

/* Whether the parcel is held because nobody could be told of its failure. */
bool queue_is_undeliverable(const struct parcel_row *row);
/* The site in which such a parcel is tried again. */
uint64_t queue_undeliverable_site(const struct queue_parcel *p);

/* Whether the sender is the account that queues the message: a submission, a generated message, or a redirect with
 * :notify. */
bool queue_is_own_mail(const Pb__QueueMessage *m);
