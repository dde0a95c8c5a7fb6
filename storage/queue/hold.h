/* Holds of accounts: one row keeps all mail of an account from leaving, but not its notices. The hold of account 0
 * stops the shard's queue: while it is there, no parcel is leased, warned of or expired. */
#pragma once

#include "proto/base/phrase.h"
#include "proto/mail/queue.h"
#include "storage/mailbox/key.h"

#define HOLD_SAVED_SUFFIX 's' /* It follows ACCOUNT_HOLD in the key of a saved hold. */

struct hold {
    bool on;
    uint64_t since_ms;
    char reason[QUEUE_REPLY_BYTES_MAX +
                1]; /* From LEVEL_PHRASES on, it may be a whole phrase, which begins with its text. */
    size_t reason_bytes;
};

/* Returns NULL if the reason is only a text. */
const struct phrase *hold_phrase(const struct hold *h);

/* Without a row `on` is false and the reason is empty. ERR_CORRUPT. */
MUST_CHECK enum err hold_get(const struct store *s, struct account_id a, struct hold *out);
MUST_CHECK enum err hold_get_switch(const struct store *s, struct hold *out);
/* The first held account with this number or a higher one. ERR_NOTFOUND. */
MUST_CHECK enum err hold_next(const struct store *s, uint64_t from, struct account_id *out);
/* reason: QUEUE_REPLY_BYTES_MAX at most. */
MUST_CHECK enum err hold_put(const struct store *s, struct account_id a, uint64_t since_ms, struct slice reason);
/* Deletes it if it is there. */
MUST_CHECK enum err hold_del(const struct store *s, struct account_id a);

/* From LEVEL_REMOVED_SENDERS on, a removed account that can be restored has its hold saved. A saved hold stops no mail,
 * so an administrator can release the account's parcels. These functions do nothing if there is no such hold. */
MUST_CHECK enum err hold_save(const struct store *s, struct account_id a);
/* Puts the saved hold back into effect. */
MUST_CHECK enum err hold_resume(const struct store *s, struct account_id a);
MUST_CHECK enum err hold_del_saved(const struct store *s, struct account_id a);
