/* The limit on an account's kept messages (deploy/docs/adr/0007), from LEVEL_KEPT_LIMIT on.
 *
 * The limit is twice the account's quota or twice its peak, whichever is more. The peak is the largest size that the
 * account has had at the expunge of a message that is still kept. All sizes here are weights, in which each message
 * counts with its bytes and a fixed amount for its rows.
 *
 * Row: account 'Z' 'p'. It does not move with the account. An account without this row has not expunged anything here
 * since LEVEL_KEPT_LIMIT, so its kept messages may be one whole mailbox, and none of them exceeds the limit. */
#pragma once

#include "storage/mailbox/kept.h"
#include "storage/mailbox/row.h"

uint64_t kept_weight(uint64_t messages, uint64_t bytes);

/* Records the account's present size. Call it before messages that will be kept leave the account's usage. */
MUST_CHECK enum err kept_limit_record(const struct store *s, struct account_id a, const struct account_row *row,
                                      uint64_t entry_ms);
/* Deletes the row if the account neither has kept messages nor is about to get some. */
MUST_CHECK enum err kept_limit_settle(const struct store *s, struct account_id a);

struct kept_usage {
    uint64_t weight; /* The weight of the kept messages. For a removed account, it includes all other messages. */
    uint64_t excess; /* The part of the weight that is above the limit. It is 0 for a removed account. */
};

/* Both values are 0 for an account whose rows must not change, such as one that moves to another shard. */
MUST_CHECK enum err kept_limit_usage(const struct store *s, struct account_id a, const struct account_row *row,
                                     struct kept_usage *out);
