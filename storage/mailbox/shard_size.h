/* The size of a shard as splits see it: the mail of the accounts that live in it, as their quotas count it, and 1 KiB
 * for each message and account, so that empty accounts are spread too. It falls as soon as an account has left, unlike
 * the bytes on the disk. Each call seeks once for each account. */
#pragma once

#include "storage/mailbox/key.h"

struct shard_size {
    uint64_t bytes;
    uint64_t accounts;
    struct account_id largest;
    uint64_t largest_bytes;
};

#define SHARD_LEFT_BEHIND_MAX 100

/* The accounts of a range that are still in the shard. */
struct shard_remaining {
    uint64_t movable;
    size_t n_left_behind; /* splits do not move these (fence_timeouts.h); only the first ones are listed */
    uint64_t left_behind[SHARD_LEFT_BEHIND_MAX];
};

MUST_CHECK enum err shard_size_get(const struct store *s, struct shard_size *out);
/* Of the accounts with numbers from first to last, without the account `stays`. */
MUST_CHECK enum err shard_size_remaining(const struct store *s, uint64_t first, uint64_t last, uint64_t stays,
                                         struct shard_remaining *out);
/* Cuts the accounts that a split may move into n runs from the lowest number on, which have about as many bytes as
 * `parts` says. out_lasts: the number with which each run ends; that of the one before, or 0, if it is empty. */
MUST_CHECK enum err shard_size_cut(const struct store *s, struct account_id stays, const uint64_t *parts, size_t n,
                                   uint64_t *out_lasts);
/* The first account with this number or a higher one that a split may move: it is not `stays`, and is not left behind.
 * ERR_NOTFOUND. */
MUST_CHECK enum err shard_size_next_movable(const struct store *s, uint64_t from, uint64_t stays,
                                            struct account_id *out, uint64_t *out_bytes);
