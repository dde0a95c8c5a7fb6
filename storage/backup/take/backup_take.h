/* Takes a backup of a running cluster, or of some of its shards, into a directory, a stream or the set's objects
 * (README.md has the order). The caller writes the manifest. */
#pragma once

#include "storage/backup/backup_connection.h"
#include "storage/backup/backup_set.h"

struct backup_take_config {
    struct backup_set *set; /* with the cluster's id, and the files that the directory has. Files are added */
    const char *dir;        /* NULL: the files go to stream_fd, one after the other */
    int stream_fd;
    bool incremental;
    bool logs_pinned; /* the nodes keep their logs meanwhile, so a gap is unlikely to come twice */
    uint64_t wall_ms; /* now */
    uint32_t level;   /* the cluster's, when the run begins */
    void *ctx;
    /* NULL: all shards are. Others are added to where the backup would not be whole without that. Any thread. */
    bool (*wanted)(void *ctx, struct shard_id shard);
    /* Whether the shard gets a new full backup behind its log, since the last one lacks rows that may be there again.
     * It must be true only once for a shard. May be NULL. Any thread. */
    bool (*renews)(void *ctx, struct shard_id shard);
    /* Tells why a shard's log is not enough. May be NULL. Any thread. */
    void (*new_full)(void *ctx, struct shard_id shard, const char *reason);
    /* The shard's log was too short to make sure that a restore of this run has each handoff once. The set is
     * then unsure, until a run of all its shards is not. May be NULL. */
    void (*unsure)(void *ctx, struct shard_id shard, const char *reason);
    /* A run that is no increment has copied another shard. If it is interrupted, the next such run may begin with the
     * files that the set has now, but for the directory's. The set stays as it is meanwhile. May be NULL. Any thread.
     */
    enum err (*checkpoint)(void *ctx, struct buf *why);
};

struct backup_taken {
    uint64_t full_backups, logs;
    uint64_t raw_bytes, stored_bytes;
};

static inline void backup_taken_add(struct backup_taken *io, const struct backup_taken *more)
{
    io->full_backups += more->full_backups;
    io->logs += more->logs;
    io->raw_bytes += more->raw_bytes;
    io->stored_bytes += more->stored_bytes;
}

/* With an error the set may have some new files, and must not be saved. ERR_FULL, ERR_IO, ERR_LIMIT (files), ERR_STALE
 * (the cluster changes faster than it is saved), and errors of the connection. */
MUST_CHECK enum err backup_take(const struct backup_connection *l, const struct backup_take_config *cfg,
                                struct backup_taken *out, struct buf *why);
/* What became of a log that is saved, but whose full backup is to be renewed. */
#define BACKUP_GAP_RENEWED ERR_EXISTS
/* Says why a shard needs a new full backup, after BACKUP_GAP_RENEWED or an error of backup_pull_is_gap. */
const char *backup_gap_text(enum err e);
/* Writes the manifest as a stream's last file. */
MUST_CHECK enum err backup_take_stream_end(const struct backup_take_config *cfg);
