/* The record of a COPY in several steps. Its key is SHARD_COPIES, the destination's account and the copy's id.
 *
 * A staged COPY (copy_staging.h) has a staging mailbox. Its record has no runs until the commit, and then one run with
 * the reserved UIDs whose rows have not arrived yet.
 *
 * Below LEVEL_ATOMIC_COPY, each step is visible at once and adds its UIDs to the runs, and the last step deletes the
 * record. An undo refuses further steps and removes the copies, 1,000 in each entry. After ten minutes without an
 * entry, OpPurge deletes such a record and leaves the copies. Below LEVEL_COPY_STEPS it undoes the COPY instead. */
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
    uint32_t staging;                    /* The id of the staging mailbox, or 0 if the COPY is not staged. */
    struct copy_run runs[COPY_RUNS_MAX]; /* of destination UIDs, ascending */
};

MUST_CHECK enum err copy_record_put(const struct store *s, struct account_id a, const uint8_t id[16],
                                    const struct copy_record *r);
MUST_CHECK enum err copy_record_del(const struct store *s, struct account_id a, const uint8_t id[16]);
MUST_CHECK enum err copy_record_decode(struct slice value, struct copy_record *out);
/* Opens a scan of the account's records. The rest of each key is a copy's id. */
MUST_CHECK enum err copy_records_open(struct scan *sc, const struct store *s, struct account_id a);
/* Returns the next record of that scan and its id. ERR_NOTFOUND at the end, ERR_CORRUPT. */
MUST_CHECK enum err copy_records_next(struct scan *sc, struct u128 *out_id, struct copy_record *out);

/* Returns whether the record belongs to a staged COPY that is committed. */
static inline bool copy_record_is_filling(const struct copy_record *r)
{
    return r->staging != 0 && r->n > 0;
}

/* Returns whether an OpPurge of this level has work with the record. */
static inline bool copy_record_due(const struct copy_record *r, uint64_t now_ms, uint8_t level)
{
    return copy_record_is_filling(r) || (r->undoing != 0 && level < LEVEL_COPY_STEPS) ||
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
/* Checks a visible step. ERR_STALE (the COPY is staged, is being undone, or goes to another mailbox), ERR_LIMIT. */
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
