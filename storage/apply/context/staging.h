/* Staged bodies (ARCHITECTURE, section 5): OpStageBegin reserves its own entry's index; each chunk is a log entry of
 * replication's own that names it, so every replica at an index has the same bytes; the operation that uses the body
 * consumes the reservation. Unused ones are killed by OpStageAbort, or by OpPurge an hour after they were made. What
 * chunks have brought is budgeted per account and per shard; reserving costs nothing (a client that declares much and
 * sends little would keep out everybody else's mail), so reservations are counted as well. Offsets, sizes and budgets
 * count octets of the mail, also where a chunk is a blob. Only the one who has made a reservation can fill and use it.
 *
 * A staged message is a reservation with a whole body, and beside it the OpAppend that describes the message. A later
 * OpAppend stores several of them at once. Its body may also be the attachment of the entry that has staged it. */
#pragma once

#include "proto/mail/flags.h"
#include "storage/mailbox/row.h"

#define STAGE_ACCOUNT_BYTES_MAX (UINT64_C(1) << 30)
#define STAGE_SHARD_BYTES_MAX (UINT64_C(8) << 30)
/* Bounds of rows only: frontends reserve when they have a first chunk, and so many chunks fill the budgets. */
#define STAGE_ACCOUNT_UPLOADS_MAX 8192u
#define STAGE_SHARD_UPLOADS_MAX 65536u
#define STAGE_LIFETIME_MS 3600000u

struct stage_row {
    uint64_t account;
    uint64_t entry_ms;
    uint32_t size;   /* the most that it may become */
    uint32_t staged; /* bytes of the chunks so far: what the budgets were charged */
    uint64_t guest;  /* the actor who has made it; 0: none */
    uint64_t node;   /* the folder on which that guest needs the right to insert */
    uint64_t caller; /* the enum restricted that has made it. If 0, the stored row ends before it, or before no guest */
};

struct op_context;

/* False: the value is no reservation. */
bool stage_decode(struct slice value, struct stage_row *out);
/* ERR_NOTFOUND. */
MUST_CHECK enum err stage_get(const struct store *s, uint64_t index, struct stage_row *out);
/* The same, and one that is not of the request's actor and kind of caller counts as missing. */
MUST_CHECK enum err stage_get_own(const struct op_context *ox, uint64_t index, struct stage_row *out);
static inline bool stage_expired(const struct stage_row *row, uint64_t entry_ms)
{
    return entry_ms > row->entry_ms && entry_ms - row->entry_ms > STAGE_LIFETIME_MS;
}
/* Reserves this entry's index, for a body of up to `size` octets. node: its folder, for a guest. Only in commit. */
MUST_CHECK enum err stage_reserve(struct op_context *ox, uint64_t account, uint32_t node, uint32_t size);
/* For the leader, before it proposes a chunk: a guest's right, the order, size and budget. ERR_NOTFOUND, ERR_PERM,
 * ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err stage_check_chunk(struct op_context *ox, uint64_t account, uint64_t index, uint32_t offset,
                                      uint32_t chunk_bytes);
/* A chunk adds `bytes` to the body of an open reservation; 0: only whether it is open. ERR_NOTFOUND, ERR_LIMIT (more
 * than was reserved; the account's or the shard's budget): nothing changed. */
MUST_CHECK enum err stage_charge(struct op_context *ox, uint64_t index, uint32_t bytes);
/* Ends the reservation and gives back what it was charged; the body itself stays. Only in commit. */
MUST_CHECK enum err stage_release(struct op_context *ox, uint64_t index, const struct stage_row *row);
/* Ends it and kills the body. */
MUST_CHECK enum err stage_kill(struct op_context *ox, uint64_t index, const struct stage_row *row);

/* Whether the account may have one more staged message or upload of a guest, of which `bytes` are not charged yet.
 * ERR_LIMIT. These get half of each budget: a client can pile them up, and the owner's large mail must still arrive. */
MUST_CHECK enum err stage_half_room(struct op_context *ox, uint64_t account, uint32_t bytes);
/* Makes a staged message of a reservation, which takes no further chunk then. request: a packed OpAppend. */
MUST_CHECK enum err stage_mail_put(const struct store *s, uint64_t index, struct slice request);
/* Appends that request. ERR_NOTFOUND: there is no such reservation, or it is no message. */
MUST_CHECK enum err stage_mail_get(const struct store *s, uint64_t index, struct buf *out_request);
