/* Takes a backup of the cluster, or of some of its shards, into a directory or a stream. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_backup.h"
#include "deploy/program/ctl/ctl_level.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "storage/backup/backup_restore.h"

static bool backup_wanted(const struct backup_asked *a, uint32_t shard)
{
    return (!a->one_shard || a->shard == shard) && (a->node == 0 || a->leaders[shard] == a->node);
}

/* Reads the cluster's map, and the directory's backup if there is one. */
static enum err open_set(struct backup_run *r, struct backup_asked *a)
{
    const Pb__ReadMapResult *map;
    struct u128 cluster;
    TRY(ctl_map(r->ctl, &map));
    if (map->cluster_id.len != sizeof(cluster.b) || map->n_leaders != (size_t)map->shards + 1) {
        return ERR_PROTOCOL;
    }
    memcpy(cluster.b, map->cluster_id.data, sizeof(cluster.b));
    a->shards = map->shards;
    a->level = ctl_level_of(map);
    a->leaders = mem_calloc(map->n_leaders, sizeof(*a->leaders));
    if (a->leaders == NULL) {
        return ERR_NOMEM;
    }
    memcpy(a->leaders, map->leaders, map->n_leaders * sizeof(*a->leaders));
    if (!a->incremental) {
        r->set->cluster = cluster;
        r->set->shards = map->shards;
        if (r->stream) {
            return OK;
        }
        return backup_dir_make(r->dir, &r->why);
    }
    TRY(backup_dir_load(r->dir, r->set, &r->why));
    if (!u128_eq(&r->set->cluster, &cluster) || r->set->shards != map->shards) {
        (void)!buf_printf(&r->why, "%s: a backup of another cluster", r->dir); /* a courtesy */
        return ERR_INVAL;
    }
    return OK;
}

/* If the log does not reach back to the last backup, a new base is taken. */
static enum err take_more(struct backup_run *r, struct shard_id shard)
{
    enum err e = ctl_backup_log(r, shard);
    if (e != ERR_NOTFOUND && e != ERR_STALE) {
        return e;
    }
    if (backup_set_tip(r->set, shard) != NULL) {
        fprintf(stderr, "shard %u: %s: a new base is taken\n", shard.v,
                e == ERR_STALE ? "its history is another one than the backup's"
                               : "its log does not reach back to the last backup");
    }
    return ctl_backup_base(r, shard);
}

static enum err take_shard(struct backup_run *r, const struct backup_asked *a, struct shard_id shard)
{
    if (a->incremental) {
        return take_more(r, shard);
    }
    return ctl_backup_base(r, shard);
}

/* Takes the bases first, then the logs of what was written meanwhile, so that all shards end at nearly the same
 * time. A shard whose log is too short has its base only. */
static enum err take_all(struct backup_run *r, const struct backup_asked *a)
{
    for (uint32_t i = 0; i <= a->shards; i++) {
        if (backup_wanted(a, i)) {
            TRY(take_shard(r, a, (struct shard_id){i}));
        }
    }
    if (a->incremental) {
        return OK;
    }
    for (uint32_t i = 0; i <= a->shards; i++) {
        if (!backup_wanted(a, i)) {
            continue;
        }
        enum err e = ctl_backup_log(r, (struct shard_id){i});
        if (e != OK && e != ERR_NOTFOUND && e != ERR_STALE) {
            return e;
        }
    }
    return OK;
}

/* The node may not have heard of a rise yet, but the cluster's level never exceeds the one that the node knows. */
static bool level_may_have_risen(struct backup_run *r, const struct backup_asked *a)
{
    const Pb__ReadMapResult *map;
    return ctl_map(r->ctl, &map) != OK || map->level > a->level;
}

/* A backup's level is the one in its directory, and must be at least that of all its rows and entries. So the directory
 * is saved again, behind the other shards, if the level may have risen since it was saved. */
static enum err take_level(struct backup_run *r, const struct backup_asked *a)
{
    const struct shard_id directory = {0};
    if (backup_set_tip(r->set, directory) == NULL || (backup_wanted(a, directory.v) && !level_may_have_risen(r, a))) {
        return OK;
    }
    return take_more(r, directory);
}

void ctl_backup_report(const struct backup_run *r)
{
    double s = (double)(clock_perf_us() - r->began_us) / 1e6;
    double mib = (double)r->raw_bytes / 1048576.0;
    fprintf(r->stream ? stderr : stdout, "%llu bases, %llu logs: %.1f MiB, %.1f MiB stored, in %.1f s (%.1f MiB/s)\n",
            (unsigned long long)r->bases, (unsigned long long)r->logs, mib, (double)r->stored_bytes / 1048576.0, s,
            s > 0 ? mib / s : 0);
}

/* A backup holds all mail, hashes and keys. */
static enum err backup_audit(const struct backup_run *r, const struct backup_asked *a)
{
    struct arena *arena = &r->ctl->arena;
    const char *subject = "cluster";
    if (a->one_shard) {
        subject = arena_printf(arena, "shard %u", a->shard);
    } else if (a->node != 0) {
        subject = arena_printf(arena, "node %llu", (unsigned long long)a->node);
    }
    return ctl_audit_access(r->ctl, subject,
                            arena_printf(arena, "read=%s to=%s", a->incremental ? "changes" : "all", r->dir));
}

static enum err write_locked(struct backup_run *r, const struct backup_asked *a)
{
    const size_t n_before = r->set->n;
    TRY(backup_audit(r, a));
    TRY(take_all(r, a));
    TRY(take_level(r, a));
    if (r->set->n == 0) {
        (void)!buf_printf(&r->why, "node %llu leads no shard", (unsigned long long)a->node); /* a courtesy */
        return ERR_NOTFOUND;
    }
    if (r->stream) {
        return ctl_backup_stream_end(r);
    }
    if (a->verify) {
        TRY(backup_verify_from(r->dir, r->set, n_before, &r->why));
    }
    return backup_dir_save(r->dir, r->set, &r->why);
}

static enum err backup_write(struct backup_run *r, struct backup_asked *a)
{
    TRY(open_set(r, a));
    if (a->one_shard && a->shard > a->shards) {
        (void)!buf_printf(&r->why, "there are shards 0 (the directory) to %u", a->shards); /* a courtesy */
        return ERR_INVAL;
    }
    if (r->stream) {
        return write_locked(r, a);
    }
    int lock = -1;
    TRY(backup_dir_lock(r->dir, &lock, &r->why));
    enum err e = write_locked(r, a);
    (void)close(lock);
    return e;
}

enum err ctl_backup_take(struct backup_run *r, struct backup_asked *a)
{
    enum err e = backup_write(r, a);
    mem_free(a->leaders);
    a->leaders = NULL;
    return e;
}
