/* One pass of a standby site (README.md): it brings every shard to the end of a chain. All progress is in the cluster,
 * so a pass may be broken off at any point. It blocks. */
#pragma once

#include "storage/backup/encrypted/manifest.h"
#include "storage/backup/failover/failover_calls.h"

struct follow_config {
    struct backup_load_config load; /* `afresh`: what the site has of another cluster is thrown away */
    const struct backup_set *other; /* the chain before load.set, or after it; may be NULL */
    struct manifest_link manifest;  /* Names load.set, for the site's own backups after a promotion. */
    uint64_t lag_max_ms;            /* these two as in FailoverStep */
    bool urgent;
    /* No log leads from what a shard has to its last full backup. It gets load.ctx, and may be NULL. Any thread. */
    void (*reloads)(void *ctx, struct shard_id shard);
    /* The shard is emptied before its full backup is downloaded, because staged_download has failed with this error.
     * It is called as `reloads` is. */
    void (*reloads_unprotected)(void *ctx, struct shard_id shard, enum err e);
};

/* ERR_STALE: another pass or a promotion has begun. ERR_NONEMPTY: the cluster cannot be a standby site. ERR_EXISTS: it
 * follows another cluster. ERR_CORRUPT also if the chain has lost a run of which the site has a part. Errors of the
 * input, the connection and the callbacks. */
MUST_CHECK enum err follow_pass(const struct backup_connection *l, const struct follow_config *cfg, struct buf *why);

/* The step FOLLOW of a pass that the directory's row describes. */
struct failover_step follow_step_of(const struct failover_row *pass);
