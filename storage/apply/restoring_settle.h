/* The steps of OpRestore, from ACCOUNTS to HANDOFFS_DONE, by which shards that were saved at different moments are made
 * to agree (storage/backup/restore/backup_settle.h). A restore into a directory takes them without entries. Their
 * `data` is an array of one of these structs, little-endian. */
#pragma once

#include "proto/schema/restore.pb-c.h"
#include "storage/mailbox/row.h"

#define RESTORING_PAGE_ITEMS 1000 /* of a request or an answer at most */

/* What a shard has of an account. */
struct restoring_account {
    uint64_t account;
    uint64_t modseq;
    uint64_t last_grantee; /* the highest id that has rights on its folders */
    uint32_t shard;        /* that has this */
    uint32_t elsewhere;    /* the shard to which it would send the account's mail; 0: none */
    uint16_t state;        /* enum account_state */
    uint8_t whole;         /* 1: all rows of the account are here, as they were at some moment */
    uint8_t moving;        /* 1: it has a row of a move or of an arrival */
    uint32_t next_mailbox; /* as in its row. Each fence skips one */
};

/* The account is to live in that shard. */
struct restoring_location {
    uint64_t account;
    uint64_t shard;
};

struct restoring_handoff {
    uint64_t index;
    uint64_t entry_ms;
    uint32_t slot;
    uint32_t from;
    uint32_t to;
    uint32_t notifies; /* 1: its end makes the notices for recipients that the target has refused */
};

/* ERR_NOTFOUND. */
MUST_CHECK enum err restoring_account_get(const struct store *s, struct shard_id shard, struct account_id a,
                                          struct restoring_account *out);
/* Ends the account's move. In the shard where it is to live, a whole account becomes live. Any other shard has it
 * purged, and passes its mail on. Nothing happens if the shard does not know the account. */
MUST_CHECK enum err restoring_account_settle(const struct store *s, struct shard_id shard,
                                             const struct restoring_location *location, uint64_t now_ms);

/* Whether it is one of these steps, with data of the right size. */
bool restoring_settle_is_valid(const Pb__OpRestore *step);
/* Appends the answer's data. It fails only when the store does. */
MUST_CHECK enum err restoring_settle(const struct store *s, struct shard_id shard, const Pb__OpRestore *step,
                                     uint64_t now_ms, struct buf *out);
