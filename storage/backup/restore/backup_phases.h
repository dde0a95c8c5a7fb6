/* Takes the shards of a running cluster through the phases of storage/apply/restoring.h. A restore, a standby site and
 * its promotion share this. All functions block. */
#pragma once

#include "storage/backup/restore/backup_settle.h"
#include "storage/backup/restore/backup_upload.h"

/* Where a shard stood at its last answer. */
struct load_position {
    uint32_t phase;
    uint64_t offset;
    uint64_t applied;
    uint64_t queued;
};

/* It must stay where it is. */
struct backup_phases {
    const struct backup_load_config *cfg;
    struct backup_loaded *out;
    uint64_t attempt;
    struct load_position *shards; /* of the cluster; only a shard's own step writes to its element */
    uint64_t *leaders;            /* By shard, as backup_leaders_get last found them. */
    /* The directory, in memory. The caller fills it. */
    struct backup_restore_config store;
    struct backup_restored restored;
    struct backup_shard directory;
};

/* It needs backup_phases_fini also after an error. */
MUST_CHECK enum err backup_phases_init(struct backup_phases *x, const struct backup_load_config *cfg,
                                       struct backup_loaded *out, struct buf *why);
void backup_phases_fini(struct backup_phases *x);

/* As backup_step_send, and records where the shard stands. */
MUST_CHECK enum err backup_phases_send(const struct backup_connection *l, struct backup_phases *x,
                                       struct shard_id shard, Pb__OpRestore *op, const Pb__OpRestoreResult **out,
                                       struct buf *why);
/* An upload that goes on from there. */
struct backup_upload backup_phases_upload(const struct backup_connection *l, const struct backup_phases *x,
                                          struct shard_id shard, struct buf *why);

/* Each of these three is a backup_step, whose `user` is the struct backup_phases. */
MUST_CHECK enum err backup_phases_wipe(const struct backup_connection *l, struct shard_id shard, void *user,
                                       struct buf *why);
MUST_CHECK enum err backup_phases_ahead(const struct backup_connection *l, struct shard_id shard, void *user,
                                        struct buf *why);
/* Waits until the replicas have the shard's last step, and for a while until they have their votes back. */
MUST_CHECK enum err backup_phases_await(const struct backup_connection *l, struct shard_id shard, void *user,
                                        struct buf *why);

/* Opens all shards, the directory last, and counts their queued mail. */
MUST_CHECK enum err backup_phases_open(const struct backup_connection *l, struct backup_phases *x, struct buf *why);
