/* The rows of packs (storage/archive/README.md). A pack's row belongs to its account, and moves with it. A dead pack's
 * row belongs to the shard. The shard's totals and its index of open packs follow each change that is made here. */
#pragma once

#include "storage/mailbox/row.h"

/* The byte behind ACCOUNT_ARCHIVE or SHARD_ARCHIVE. */
enum archive_table {
    ARCHIVE_CONTENTS = 'c',  /* of an account: pack(16) piece(2) */
    ARCHIVE_LOCATIONS = 'e', /* of an account: email(8) piece(2) */
    ARCHIVE_PACKS = 'p',     /* of an account: pack(16) */
    ARCHIVE_RECALLED = 'r',  /* of an account: one row */
    ARCHIVE_DEAD = 'D',      /* account(8) pack(16) */
    ARCHIVE_OPEN = 'O',      /* account(8) pack(16) */
    ARCHIVE_PASS = 'P',      /* one row */
    ARCHIVE_TOTALS = 'T',    /* one row */
};

/* The first two are open. */
enum archive_pack_state { ARCHIVE_PACK_UPLOADING = 1, ARCHIVE_PACK_UPLOADED, ARCHIVE_PACK_CLOSED, ARCHIVE_PACK_DEAD };

struct archive_name {
    struct account_id account;
    struct u128 id; /* random */
};

static inline bool archive_name_eq(const struct archive_name *a, const struct archive_name *b)
{
    return a->account.v == b->account.v && u128_eq(&a->id, &b->id);
}

struct archive_pack {
    struct archive_name name;
    uint64_t state_ms; /* since when it is in its state; 0 for an adopted one */
    uint16_t state;
    uint16_t copies; /* that were sound at the last check */
    uint32_t bytes;
    uint32_t emails;     /* that refer to it, */
    uint32_t live_bytes; /* and what they take of it */
    uint8_t sha256[32];
};

/* As in ReadArchiveStatusResult. */
struct archive_totals {
    uint64_t packs, open, single, lost, bytes, messages, dead, dead_bytes;
};

/* As in OpArchivePass. */
struct archive_pass {
    uint64_t number, began_ms, next_account;
};

static_assert(sizeof(struct archive_pack) == 80 && sizeof(struct archive_totals) == 64, "rows are on disk");

void archive_account_key(struct key *k, const struct store *s, struct account_id a, enum archive_table table);
/* The key of a pack in ARCHIVE_CONTENTS, ARCHIVE_PACKS, ARCHIVE_DEAD or ARCHIVE_OPEN. */
void archive_pack_key(struct key *k, const struct store *s, enum archive_table table, const struct archive_name *name);
/* ERR_INVAL: the id has another length. */
MUST_CHECK enum err archive_name_make(uint64_t account, struct slice id, struct archive_name *out);
/* The lowest name behind this one. */
struct archive_name archive_name_after(struct archive_name name);

/* table: ARCHIVE_PACKS, ARCHIVE_DEAD or ARCHIVE_OPEN. ERR_NOTFOUND, ERR_CORRUPT. */
MUST_CHECK enum err archive_pack_get(const struct store *s, enum archive_table table, const struct archive_name *name,
                                     struct archive_pack *out);
/* The first pack with this name or a higher one. In ARCHIVE_PACKS only the same account's count. */
MUST_CHECK enum err archive_pack_next(const struct store *s, enum archive_table table, struct archive_name from,
                                      struct archive_pack *out);
/* Adds or replaces a row. A pack that is not open has no contents. */
MUST_CHECK enum err archive_pack_put(const struct store *s, const struct archive_pack *pack);
/* pack: as it is stored. */
MUST_CHECK enum err archive_pack_del(const struct store *s, const struct archive_pack *pack);
/* Moves the row to ARCHIVE_DEAD. */
MUST_CHECK enum err archive_pack_kill(const struct store *s, struct archive_pack pack, uint64_t now_ms);

/* For a row that arrives with its account. key: behind ACCOUNT_ARCHIVE. */
bool archive_row_is_valid(struct slice key, struct slice value);
/* Call it once such a row is stored. */
MUST_CHECK enum err archive_row_arrived(const struct store *s, struct account_id a, struct slice key,
                                        struct slice value);

/* Without a row these give zeros. */
MUST_CHECK enum err archive_totals_get(const struct store *s, struct archive_totals *out);
MUST_CHECK enum err archive_pass_get(const struct store *s, struct archive_pass *out);
MUST_CHECK enum err archive_pass_put(const struct store *s, const struct archive_pass *pass);
MUST_CHECK enum err archive_recalled_get(const struct store *s, struct account_id a, bool *out);
MUST_CHECK enum err archive_recalled_put(const struct store *s, struct account_id a, bool recalled);
/* Whether the archive may change the account's rows. ERR_NOTFOUND: it is erased, or lives in another shard.
 * ERR_LOCKED: it is moving, and the mover relies on emails that do not change. */
MUST_CHECK enum err archive_account_check(const struct store *s, struct account_id a);
