/* Warnings to a user: that the mailbox is nearly full or full, or that outgoing mail is held. A warning is a notice in
 * the account's queue, of a message without content (QUEUE_FLAG_WARNING). The entry that has the cause queues it. A
 * relay writes the text, and the entry that stores that message removes the notice. So each arrives once. */
#pragma once

#include "storage/apply/queue/queue_work.h"

/* For commit. reason: one line. */
MUST_CHECK enum err warning_queue(struct queue_work *q, struct account_id account, Pb__QueueAction action,
                                  const char *reason);
/* Ends an entry, also a refused one. It warns the accounts that a delivery has found beyond a threshold, and lets those
 * whose use has fallen be warned again. No queue_work may be open. */
MUST_CHECK enum err warnings_update(struct op_context *ox);
/* The percentage of its quota up to which the account has been warned. */
MUST_CHECK enum err warning_percent_get(const struct store *s, struct account_id account, uint32_t *out);
