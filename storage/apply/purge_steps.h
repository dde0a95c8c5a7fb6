/* The steps of OpPurge, each bounded to one entry. What is purged is hidden already, and a repeated step just purges
 * more, so nothing is recorded for retries. */
#pragma once

#include "storage/apply/context/op.h"

#define PURGE_ROWS_MAX 4000
#define PURGE_STAGED_MAX 100
#define PURGE_DEDUPE_MAX 1000
#define PURGE_DUP_RECORDS_MAX 1000
#define PURGE_IDLE_MAX 256 /* accounts of one entry */

/* Whether OpPurge.idle is for an account in this state. The others have steps of their own. */
static inline bool purge_takes_idle(uint32_t state)
{
    return state == ACCOUNT_LIVE || state == ACCOUNT_SHARD;
}

/* Purges a deleted mailbox: first its messages (they are kept if its deletion and this entry say so: lazy_expunge.h),
 * then its other rows, then its own row. out_done: nothing is left of it. */
MUST_CHECK enum err purge_mailbox(struct op_context *ox, struct op_account *a, uint32_t mailbox, bool *out_done);
/* Purges an account that was removed or has moved: its copies, mailboxes, kept messages and other rows. Of a removed
 * one also its uploads; its own row goes when its dedupe records are too old to matter. The row of one that has moved
 * stays, to say where the account lives. Of a removed one that is kept only uploads and queued mail go. */
MUST_CHECK enum err purge_account(struct op_context *ox, struct op_account *a);
/* Purges a copy of an account that was given up: deletes rows without looking into them, and frees bodies. */
MUST_CHECK enum err purge_cancelled(struct op_context *ox, struct op_account *a);
/* Purges what belongs to the shard: reservations, copies and pending deliveries that nobody finishes, and dedupe
 * records of account 0. */
MUST_CHECK enum err purge_shard(struct op_context *ox);
/* Gives up the incomplete copy of an arriving account, and queues its rows for deletion. */
MUST_CHECK enum err purge_cancel_arrival(struct op_context *ox, struct op_account *a);
