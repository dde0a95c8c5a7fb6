/* The durable record of a COPY in several steps (RFC 3501, 6.4.7: all or nothing). Each step adds the UIDs it made; the
 * last one deletes the record. An undo turns the record to undoing: then steps are refused, and what was made is
 * removed again, 1,000 messages an entry, until nothing is left and the record goes.
 *
 * After ten minutes without an entry OpPurge deletes the record, and the copies stay: users have seen them. Below
 * LEVEL_COPY_STEPS it undoes the copy instead, and also goes on with an undo that has begun.
 * Rows: SHARD_COPIES account copy-id. */
#pragma once

#include "storage/apply/context/op.h"

#define COPY_IDLE_MS 600000u
#define COPY_RUNS_MAX 400

struct copy_run {
    uint32_t first;
    uint32_t last;
};

struct copy_record {
    uint64_t entry_ms; /* of the last step, also of undoing */
    uint32_t mailbox;  /* destination */
    uint32_t undoing;
    uint32_t n;
    uint32_t zero;
    struct copy_run runs[COPY_RUNS_MAX]; /* of destination UIDs, ascending */
};

MUST_CHECK enum err copy_record_del(const struct store *s, struct account_id a, const uint8_t id[16]);
MUST_CHECK enum err copy_record_decode(struct slice value, struct copy_record *out);
/* Is it time for an OpPurge of this level to end it? */
static inline bool copy_record_due(const struct copy_record *r, uint64_t now_ms, uint8_t level)
{
    return (r->undoing != 0 && level < LEVEL_COPY_STEPS) ||
           (now_ms > r->entry_ms && now_ms - r->entry_ms > COPY_IDLE_MS);
}

/* What a step of a COPY knows of the whole. */
struct copy_step {
    struct account_id account;
    const uint8_t *id; /* NULL: the copy has only this step */
    bool recorded;     /* the record is in the store */
    struct copy_record record;
};

/* For prepare; `out` is zeroed. ERR_INVAL. */
MUST_CHECK enum err copy_step_load(struct op_context *ox, struct account_id a, ProtobufCBinaryData copy_id,
                                   struct copy_step *out);
/* ERR_STALE (the copy is being undone, or goes to another mailbox), ERR_LIMIT. */
MUST_CHECK enum err copy_step_check(const struct copy_step *s, const struct op_mailbox *to);
/* Records n copies from UID `first` on. The last step deletes the record. */
MUST_CHECK enum err copy_step_commit(struct op_context *ox, struct copy_step *s, const struct op_mailbox *to,
                                     uint32_t first, uint32_t n, bool last);
/* The next step is under way, and takes long: the copy does not count as idle. */
MUST_CHECK enum err copy_step_touch(struct op_context *ox, struct account_id a, ProtobufCBinaryData copy_id);

/* For prepare. ERR_STALE: the source is deleted, or a message with one of these UIDs was expunged or marked
 * \Deleted since the copies were made that the next step of undoing would remove. One of them may be the only one left.
 */
MUST_CHECK enum err copy_undo_check(struct op_context *ox, struct op_account *a, const struct copy_record *r,
                                    uint64_t source, const struct uidset *originals);
/* One step of undoing, in commit: removes up to OP_UIDS_MAX messages, the latest first, and puts or deletes the record.
 * removed gets their UIDs. */
MUST_CHECK enum err copy_undo_step(struct op_context *ox, struct op_account *a, const uint8_t id[16],
                                   struct copy_record *r, struct uidset *removed);
