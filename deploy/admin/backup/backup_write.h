/* Writes one manifest of a backup, with the files that it lists. The caller has locked a folder. All functions block.
 */
#pragma once

#include "deploy/admin/backup/backup.h"
#include "proto/cluster/level.h"

struct backup_write {
    struct bases *bases;           /* The bases that are copied beside this increment. May be NULL. */
    bool copies_bases_itself;      /* The increment waits for all shards, and copies those with a gap. */
    const struct log_merge *merge; /* If it is set, the manifest lists this merge instead of new files. */
    /* These are results. */
    struct increment_lag lag;
    struct manifest_head manifest; /* Zero for a plain backup. */
};

/* Returns the cluster's map and its id. */
MUST_CHECK enum err backup_cluster_read(struct verb *v, const Pb__ReadMapResult **out_map, struct u128 *out_cluster);
/* Fails unless the cluster serves its users. */
MUST_CHECK enum err backup_serving_check(const Pb__ReadMapResult *map, struct buf *why);
/* If a promotion has replaced the cluster, this closes it, and fails with ERR_PERM. */
MUST_CHECK enum err backup_replacement_check(const struct place *p, const struct u128 *cluster, struct buf *why);

static inline bool backup_map_is_rolling(const Pb__ReadMapResult *map)
{
    return map->cluster != NULL && map->cluster->level >= LEVEL_ROLLING_BACKUPS;
}

static inline bool backup_is_of_all_shards(const struct backup *b)
{
    return !b->one_shard && b->node == 0;
}

/* Whether the run writes an encrypted backup. */
bool backup_is_encrypted(const struct backup *b);
/* b->set must be empty. It adds to b->taken. */
MUST_CHECK enum err backup_write(struct backup *b, struct backup_write *w, struct buf *why);
