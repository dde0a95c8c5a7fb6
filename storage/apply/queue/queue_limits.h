/* Counts what an account sends and what of it fails, and holds the account beyond its limits. Not for account 0. For
 * commit: only the store can fail. */
#pragma once

#include "storage/apply/queue/queue_work.h"

/* In all three *out_held becomes the reason if this call has held the account, and stays as it is otherwise. */

/* Holds the message's account, unless it is held already. */
MUST_CHECK enum err queue_limits_hold(const struct queue_mail *m, const struct phrase *reason, char **out_held);
MUST_CHECK enum err queue_limits_count(const struct queue_mail *m, const Pb__QueueLimits *limits, uint32_t recipients,
                                       char **out_held);
MUST_CHECK enum err queue_limits_count_failed(const struct queue_mail *m, uint32_t recipients, char **out_held);

/* Gives the account its full allowance again. */
MUST_CHECK enum err queue_limits_reset(struct op_context *ox, struct account_id a);
