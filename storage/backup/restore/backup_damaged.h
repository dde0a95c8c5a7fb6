/* Finds good copies of a node's damaged bodies and rows in a backup. It blocks. */
#pragma once

#include "proto/schema/damage.pb-c.h"
#include "storage/backup/restore/backup_input.h"
#include "storage/backup/restore/backup_restore.h"

struct backup_damaged {
    Pb__Damage *const *damage; /* of any shards */
    size_t n;
    void *ctx;
    /* Gets rows for volume_order_offer. All chunks of a body come in one call. */
    enum err (*found)(void *ctx, struct slice rows);
};

/* Reads one file, unless the manifest shows that it has nothing of this damage. A full backup has bodies and rows, and
 * a log only bodies. Errors of `found` and of backup_input_read_file. */
MUST_CHECK enum err backup_damaged_find(const struct backup_input *in, const struct backup_entry *file,
                                        const struct backup_damaged *wanted, struct buf *why);
/* Whether a row of that shard's state is among the damage. */
bool backup_damaged_has_state(Pb__Damage *const *damage, size_t n, struct shard_id shard);
/* Puts the shard together in the empty store cfg->kv, and finds such rows as they were at the backup's end. Errors of
 * `found` and of backup_restore_shard. */
MUST_CHECK enum err backup_damaged_replay(const struct backup_restore_config *cfg, struct shard_id shard,
                                          const struct backup_damaged *wanted, struct buf *why);

/* Whether the full backups of a restore lack rows of a state, and not only parts of bodies. Errors of reading them. */
MUST_CHECK enum err backup_lacks_state(const struct backup_input *in, bool *out, struct buf *why);
