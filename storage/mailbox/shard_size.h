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

/* Of the accounts with numbers from first to last, without the account `except`. */
MUST_CHECK enum err shard_size_of_range(const struct store *s, uint64_t first, uint64_t last, uint64_t except,
                                        struct shard_size *out);
MUST_CHECK enum err shard_size_get(const struct store *s, struct shard_size *out);
/* Cuts the accounts, but for `stays`, into n runs from the lowest number on, which have about as many bytes as `parts`
 * says. out_lasts: the number with which each run ends; that of the one before, or 0, if it is empty. */
MUST_CHECK enum err shard_size_cut(const struct store *s, struct account_id stays, const uint64_t *parts, size_t n,
                                   uint64_t *out_lasts);
/* The first account of the shard with this number or a higher one. ERR_NOTFOUND. */
MUST_CHECK enum err shard_size_next(const struct store *s, uint64_t from, struct account_id *out, uint64_t *out_bytes);
