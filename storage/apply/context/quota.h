/* What an account's quota lets in (deploy/docs/operating/quota.md). The checks answer ERR_QUOTA. Entries below
 * LEVEL_QUOTA have one rule for everything: that of quota_check. */
#pragma once

#include "storage/apply/context/op.h"

/* The use of bytes or of messages, whichever is nearer to its limit: rounded down, and 100 at most. 0 without a quota.
 */
uint32_t quota_percent(const struct account_row *row);

static inline bool quota_is_full(const struct account_row *row)
{
    return quota_percent(row) == 100;
}

/* All of it has to fit. */
MUST_CHECK enum err quota_check(const struct op_account *a, uint64_t messages, uint64_t bytes);
/* One message takes the place of another: only what it is larger by has to fit. */
MUST_CHECK enum err quota_check_replace(const struct op_account *a, uint64_t old_bytes, uint64_t new_bytes);
/* A delivery is taken unless the mailbox is full already. */
MUST_CHECK enum err quota_check_delivery(const struct op_context *ox, const struct op_account *a, uint64_t messages,
                                         uint64_t bytes);
/* Copies have to fit, except that those to Trash may pass the quota by a tenth or by one message. */
MUST_CHECK enum err quota_check_copy(struct op_context *ox, const struct op_mailbox *to, uint64_t messages,
                                     uint64_t bytes);
