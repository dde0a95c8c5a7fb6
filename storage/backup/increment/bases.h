/* The full backups of shards (bases) that a run copies beside its increments. Each increment says which shards need
 * one, and uses those that are finished. Any thread may call these functions. */
#pragma once

#include "proto/base/clock.h"
#include "storage/backup/take/backup_take.h"

enum base_need {
    BASE_UNNEEDED,
    BASE_FOR_CHAIN, /* The chain is incomplete without it. The shard's logs are saved meanwhile. */
    BASE_URGENT,    /* The shard's log has a gap, or its last base lacks rows. */
};

/* What the run knows about one shard. */
struct base_slot {
    enum base_need need;
    bool is_unreachable; /* The last increment got no answer from the shard. */
    bool has_base;
    bool is_confirmed;     /* An increment has saved the log up to the base, and found both to be of one history. */
    bool is_present;       /* The bucket has recently listed all objects of the base. */
    bool was_renewed;      /* The run has already replaced a base that lacked rows. */
    bool has_damaged_body; /* An entry of the log cannot be stored, which a scan of the log does not show. */
    bool is_copying;
    uint8_t copies; /* How many the run has begun. */
    struct backup_entry base;
};

struct bases;

/* NULL: there is not enough memory. */
struct bases *bases_new(void);
/* *io may be NULL, and is afterwards. */
void bases_free(struct bases **io);

/* --- for increments --- */

/* Copies the slots of the shards 0 to set->shards. The first call takes over the set's pending bases. */
void bases_snapshot(struct bases *b, const struct backup_set *set, struct base_slot *out);
/* Records what an increment has found out about a slot of its snapshot. If has_base is now false, the base is
 * discarded. A base that was finished since the snapshot stays. */
void bases_update(struct bases *b, struct shard_id shard, const struct base_slot *found);

/* --- for the run --- */

struct bases_copy_config {
    const struct backup_set *like; /* Gives the cluster and the objects. It must not change meanwhile. */
    const char *dir;
    struct clock *clock;
    struct rng *rng;
    void *ctx;
    /* Is called for each new base, by one thread at a time. NULL stores a checkpoint, which the next run finds. */
    enum err (*copied)(void *ctx, const struct backup_entry *base, struct buf *why);
};

/* Returns whether a shard needs a base that bases_copy would try to copy. */
bool bases_have_work(struct bases *b);
/* Returns whether a shard needs an urgent base, and has used up its attempts. */
bool bases_are_exhausted(struct bases *b);
/* Takes over the bases that a killed run has finished. It blocks. Errors of the bucket. */
MUST_CHECK enum err bases_resume(struct bases *b, const struct backup_set *like, struct buf *why);
/* Copies the needed bases, the urgent ones first and one per node at a time, until none is left. It blocks. A shard
 * that does not answer is skipped, unless `copied` is set. Errors of the bucket. */
MUST_CHECK enum err bases_copy(const struct backup_connection *l, struct bases *b, const struct bases_copy_config *cfg,
                               struct buf *why);
/* Lists the objects of all bases, and discards the bases that lack any. It blocks. Errors of the bucket. */
MUST_CHECK enum err bases_verify(struct bases *b, const struct backup_set *like, struct buf *why);
/* Deletes the bases that only the chain's completion needs, to give their space to increments. It blocks. */
MUST_CHECK enum err bases_give_up(struct bases *b, const struct backup_set *like, struct buf *why);
/* Adds the bases that were copied so far. */
void bases_count(struct bases *b, struct backup_taken *io);
