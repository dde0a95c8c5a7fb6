/* The queue's rows of an account that comes into the shard, or leaves it. */
#pragma once

#include "storage/apply/queue/queue_work.h"
#include "storage/mailbox/moving.h"

/* Both take rows of any table, and look only at the queue's. ERR_INVAL: the row could not be read later. */
MUST_CHECK enum err queue_arrival_check(struct op_context *ox, const struct moving_row *row);
/* Enters a row that was stored into the shard's indexes and totals. */
MUST_CHECK enum err queue_arrival_take(struct queue_work *q, struct account_id a, const struct moving_row *row);

/* One bounded step for an account that was removed, has moved, or whose copy was given up. The parcels of a removed one
 * are traced as dropped, and its forwards fail (queue_failure.h). out_done: the account had no more mail in the queue,
 * and queue_forget_account has run. */
MUST_CHECK enum err queue_purge(struct op_context *ox, const struct op_account *a, bool *out_done);
/* Deletes the account's hold and its counters, except for the size of its queued mail. An account that can be
 * restored keeps its counters and has its hold saved, so that a removal and a restore lift neither. */
MUST_CHECK enum err queue_forget_account(struct op_context *ox, const struct op_account *a);
