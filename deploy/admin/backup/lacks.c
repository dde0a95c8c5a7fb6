#include "deploy/admin/backup/lacks.h"

#include "deploy/admin/backup/known_damage.h"

#define NAMES_MAX 1000 /* of one full backup, in the manifest */

static enum err full_record(struct verb *v, struct backup_set *set, const struct backup_entry *full,
                            const struct known_damage *all)
{
    const struct slice file = slice_str(full->name);
    struct known_damage_lines lines;
    struct known_damage damage;
    TRY(known_damage_of_shard(v, all, full->shard, &damage));
    TRY(known_damage_lines(v, &damage, &lines));
    for (size_t i = 0; i < lines.n; i++) {
        if (i == NAMES_MAX) {
            return backup_set_lack_add(set, file, slice_str("more than these"));
        }
        TRY(backup_set_lack_add(set, file, slice_str(lines.at[i])));
    }
    return OK;
}

enum err lacks_record(struct verb *v, struct backup_set *set, size_t first)
{
    struct known_damage all = {.list = NULL};
    for (size_t i = first; i < set->n; i++) {
        if (set->files[i].left_out == 0) {
            continue;
        }
        if (all.list == NULL && known_damage_find(v, &all) != OK) {
            return OK; /* the backup is worth more than its names */
        }
        TRY(full_record(v, set, &set->files[i], &all));
    }
    return OK;
}

/* Anybody may have written the manifest. */
static void full_tell(struct verb *v, const struct backup_set *set, const struct backup_entry *full)
{
    struct slice rest = buf_slice(&set->lacks);
    struct slice text;
    verb_warn(v, "shard %u: the backup lacks %llu database rows, because they were damaged in the cluster",
              full->shard.v, (unsigned long long)full->left_out);
    while (backup_set_lack_next(&rest, full, &text)) {
        const char *line = arena_slice_str(&v->arena, text);
        if (line != NULL) {
            verb_warn(v, "lacking: %s", verb_safe(&v->arena, line));
        }
    }
}

void lacks_tell(struct verb *v, const struct backup_set *set, uint64_t until_ms)
{
    for (struct shard_id shard = {0}; shard.v <= set->shards; shard.v++) {
        const struct backup_entry *full = backup_set_lacking(set, shard, until_ms);
        if (full != NULL) {
            full_tell(v, set, full);
        }
    }
}

/* Later entries may need what has been repaired, so the full backup would not do for them. */
static enum err full_is_outdated(struct verb *v, const struct backup_set *set, const struct backup_entry *full,
                                 const struct known_damage *all, bool *out)
{
    struct slice rest = buf_slice(&set->lacks);
    struct slice text;
    struct known_damage_lines lines;
    struct known_damage damage;
    TRY(known_damage_of_shard(v, all, full->shard, &damage));
    TRY(known_damage_lines(v, &damage, &lines));
    *out = damage.n == 0;
    while (!*out && backup_set_lack_next(&rest, full, &text)) {
        const char *line = arena_slice_str(&v->arena, text);
        *out = line == NULL || !known_damage_lines_have(&lines, line);
    }
    return OK;
}

enum err lacks_renewals(struct verb *v, const struct backup_set *set, bool **out)
{
    struct known_damage all = {.n = 0};
    bool *renews = arena_calloc(&v->arena, set->shards + 1, sizeof(*renews));
    TRY_ALLOC(renews);
    if (backup_set_lacks(set)) {
        TRY(known_damage_find(v, &all));
    }
    for (struct shard_id shard = {0}; shard.v <= set->shards; shard.v++) {
        const struct backup_entry *full = backup_set_lacking(set, shard, BACKUP_NOW);
        if (full != NULL) {
            TRY(full_is_outdated(v, set, full, &all, &renews[shard.v]));
        }
    }
    *out = renews;
    return OK;
}
