/* How often an account's moves were given up because their fence took too long (deploy/docs/adr/0016). After too many,
 * splits leave the account behind. The row is written from LEVEL_LEFT_BEHIND on, and does not move with the account. */
#pragma once

#include "storage/mailbox/row.h"

/* The fence's work grows with the number of messages. A smaller account gets more attempts, because its timeouts are
 * more likely to come from an overloaded cluster. A split's pauses spread them over more than half an hour. */
#define FENCE_TIMEOUTS_LARGE_MESSAGES 100000
#define FENCE_TIMEOUTS_LARGE_MAX 2
#define FENCE_TIMEOUTS_SMALL_MAX 12

struct fence_timeouts_row {
    uint64_t timeouts;
    uint64_t messages; /* that the account had at the last one */
};

/* messages: how many the account has now. Its timeouts no longer count once it has lost half of its messages. */
MUST_CHECK enum err fence_timeouts_add(const struct store *s, struct account_id a, uint64_t messages);
MUST_CHECK enum err fence_timeouts_exceeded(const struct store *s, struct account_id a, uint64_t messages, bool *out);
MUST_CHECK enum err fence_timeouts_del(const struct store *s, struct account_id a);
