/* Finds the recipients that a user's forward or script has added to mail in the queues of other accounts. */
#ifndef DEPLOY_PROGRAM_VERBS_SENDING_QUEUE_CAUSE_H
#define DEPLOY_PROGRAM_VERBS_SENDING_QUEUE_CAUSE_H

#include "deploy/program/verbs/sending/queue.h"

/* *out: bit i is set if the user has caused the parcel's recipient i. The forward may have been removed since. */
MUST_CHECK enum err verb_queue_caused_by(struct verb *v, const struct account_ref *user, const Pb__QueueItem *item,
                                         uint64_t *out);

#endif /* DEPLOY_PROGRAM_VERBS_SENDING_QUEUE_CAUSE_H */
