/* What comes before and after backup_take, in a run that writes an encrypted backup (README.md). All functions block,
 * and have the errors of encrypted.h. ERR_LOCKED: another run has written a manifest meanwhile. */
#pragma once

#include "proto/base/rng.h"
#include "storage/backup/encrypted/encrypted.h"

struct encrypted_run {
    /* The caller sets these. */
    struct backup_set *set; /* without files; with the cluster's id, its number of shards, and the objects */
    bool incremental;       /* becomes false if the full backup is unfinished */
    bool is_stream;         /* the bucket can only be written to */
    bool is_rolling;        /* The cluster has reached LEVEL_ROLLING_BACKUPS. */
    /* Names a chain in the same place, or is 0. If this chain has no finished manifest yet, the increment starts it as
     * the successor of that chain. */
    uint64_t predecessor_s;
    bool predecessor_is_damaged;

    bool starts_chain;
    struct manifest_head written; /* Of the last manifest that the run has written. */
    size_t n_last_files;          /* How many files the manifest `last` lists as its own. */
    struct manifest_name newest;  /* in the bucket */
    struct manifest_head last;    /* of the manifest that the run continues */
    size_t n_listed;              /* the first files of the set, which that one has */
    bool has_manifest;            /* one of this run may be in the bucket */
};

/* The set gets the files that the run continues: for an increment at least each shard's last one, and for a full
 * backup those of an interrupted run. With OK, `why` names an upload of an earlier run that has been lost.
 * ERR_NONEMPTY: a full backup cannot go there. ERR_INVAL: the backup is of another cluster. */
MUST_CHECK enum err encrypted_run_begin(struct encrypted_run *r, uint64_t wall_ms, struct rng *rng, struct buf *why);
/* Records the files of a full backup so far, if they are worth a manifest and continue no other chain. The set must not
 * change meanwhile. */
MUST_CHECK enum err encrypted_run_checkpoint(struct encrypted_run *r, struct buf *why);
/* Makes the set's new files part of the backup. ERR_IO also if one of them has been lost already. */
MUST_CHECK enum err encrypted_run_commit(struct encrypted_run *r, struct buf *why);
/* Instead of new files, commits a merge of this level. The manifest lists all increments since the previous such
 * merge, with the files of `merged` in place of the logs that they cover. */
MUST_CHECK enum err encrypted_run_commit_merge(struct encrypted_run *r, size_t level, const struct backup_set *merged,
                                               struct buf *why);
/* Tries to delete what the run has written, unless a manifest may list it. */
void encrypted_run_abort(const struct encrypted_run *r);
