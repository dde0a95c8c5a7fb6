/* Accounts that were removed and can still be brought back (deploy/docs/adr/0007): those in the state
 * ACCOUNT_RESTORABLE. Each has a row in SHARD_REMOVED, with the time of its removal and what the directory knew of it,
 * and one in SHARD_REMOVED_TIMES, by which the oldest is found.
 *
 * From the first removal at LEVEL_REMOVED_NAMES on, each also has a row in SHARD_REMOVED_NAMES. Accounts that were
 * removed earlier get none, so that index is whole only when they are gone. It ends with the last account. */
#pragma once

#include "storage/mailbox/key.h"

/* Room for the largest forward and the largest settings of one user. */
#define RESTORABLE_DIRECTORY_BYTES_MAX (128 * 1024)

struct restorable {
    struct account_id account;
    uint64_t removed_ms;
};

/* directory: opaque here; a packed UserDirectory. level: the entry's. */
MUST_CHECK enum err restorable_put(const struct store *s, const struct restorable *r, struct slice directory,
                                   uint8_t level);
/* The first one whose id is `from` or higher. ERR_NOTFOUND. */
MUST_CHECK enum err restorable_seek(const struct store *s, struct account_id from, struct restorable *out);
/* The same, but it may pass over those that had another name than this folded one. */
MUST_CHECK enum err restorable_seek_named(const struct store *s, struct slice name, struct account_id from,
                                          struct restorable *out);
/* ERR_NOTFOUND. */
MUST_CHECK enum err restorable_get(const struct store *s, struct account_id a, struct restorable *out);
/* The one that was removed first. ERR_NOTFOUND. */
MUST_CHECK enum err restorable_oldest(const struct store *s, struct restorable *out);
/* Appends what was put with it. */
MUST_CHECK enum err restorable_directory(const struct store *s, struct account_id a, struct buf *out);
/* ERR_CORRUPT when there is none. */
MUST_CHECK enum err restorable_del(const struct store *s, struct account_id a);
void restorable_time_key(struct key *k, const struct store *s, const struct restorable *r);
/* For the check. ERR_NOTFOUND: the index should have the account, and does not. out_hash: 0 if it need not. */
MUST_CHECK enum err restorable_index_verify(const struct store *s, const struct restorable *r, uint64_t *out_hash);
