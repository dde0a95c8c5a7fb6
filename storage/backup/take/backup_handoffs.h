/* Finds the shards that a run has to save again because of handoffs that no log shows: a full backup does not say which
 * ones have ended, nor where its deliveries came from (README.md). For backup_take.c and backup_pull.c. Threads may
 * work on different shards at the same time. */
#pragma once

#include "replication/offline/load.h"
#include "storage/apply/backup_entries.h"
#include "storage/backup/backup_numbers.h"
#include "storage/backup/backup_set.h"

/* What the rows of one full backup show. All zero is an empty one. */
struct backup_full_handoffs {
    struct backup_numbers written; /* handoffs for other shards */
    struct backup_numbers deleted; /* those that ended during the copy */
    bool passes_on;                /* it has the forwarding row of a moved account */
};

void backup_full_handoffs_fini(struct backup_full_handoffs *b);
/* ERR_NOMEM. */
MUST_CHECK enum err backup_full_handoffs_add(struct backup_full_handoffs *b, struct shard_id shard,
                                             const struct load_row *row);

struct backup_handoffs;

/* NULL: no memory. The set's number of shards may grow while no shard is read. */
struct backup_handoffs *backup_handoffs_new(const struct backup_set *set);
void backup_handoffs_free(struct backup_handoffs *h);

/* To be asked before a full backup or a complete log is read, and given as `began` when that is saved up to `index`. */
uint64_t backup_handoffs_moment(struct backup_handoffs *h);
void backup_handoffs_log_saved(struct backup_handoffs *h, struct shard_id shard, uint64_t began, uint64_t index);
/* ERR_NOMEM. */
MUST_CHECK enum err backup_handoffs_full_saved(struct backup_handoffs *h, struct shard_id shard, uint64_t began,
                                               uint64_t index, struct backup_full_handoffs *b);
/* For each entry of a log that is being saved. ERR_NOMEM. */
MUST_CHECK enum err backup_handoffs_step(struct backup_handoffs *h, struct shard_id shard, uint64_t index,
                                         const struct backup_move_step *step);
/* The shard's log does not reach back to its last file. After this it is due only if it needs a new full backup. */
void backup_handoffs_gap(struct backup_handoffs *h, struct shard_id shard);

/* Whether the shard has to be saved up to the present. */
bool backup_handoffs_is_due(struct backup_handoffs *h, struct shard_id shard);
/* At the run's end: whether the shard may have passed a handoff on in a gap. */
bool backup_handoffs_may_have_passed_on(const struct backup_handoffs *h, struct shard_id shard);
/* The shard says that it has passed none on after this entry. */
void backup_handoffs_last_passed_on(struct backup_handoffs *h, struct shard_id shard, uint64_t index);
/* At the run's end: why a restore may lose or double a handoff of this shard. NULL: it cannot. latest_ms: the time of
 * the latest file. */
const char *backup_handoffs_doubt(struct backup_handoffs *h, struct shard_id shard, uint64_t latest_ms);
