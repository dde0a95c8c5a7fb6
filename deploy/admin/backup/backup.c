#include "deploy/admin/backup/backup.h"

#include <unistd.h>

#include "deploy/admin/backup/backup_write.h"
#include "deploy/admin/backup/lacks.h"
#include "deploy/admin/backup/rolling.h"
#include "deploy/config/config.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"

enum err backup_rate_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_bytes)
{
    if (config_bytes_parse(text, out_bytes) != OK) {
        return verb_misuse(v, p->name, "%p", NESTED(VERB_BAD_SIZE));
    }
    return OK;
}

void backup_lagging_shard_tell(struct verb *v, struct shard_id shard, uint64_t reach_ms)
{
    char time[BACKUP_TIME_BYTES];
    backup_time_text(reach_ms, time);
    verb_warn(v, "shard %u lags behind the other shards: the backup has its mail only up to %s", shard.v, time);
}

void backup_lagging_tell(struct verb *v, const struct backup_set *set)
{
    for (size_t i = 0; i < set->lagging.n; i++) {
        const struct backup_entry *tip = backup_set_tip(set, (struct shard_id){(uint32_t)set->lagging.at[i]});
        if (tip != NULL) {
            backup_lagging_shard_tell(v, tip->shard, tip->wall_ms);
        }
    }
}

enum err backup_verdict(struct verb *v, const struct backup_set *set)
{
    lacks_tell(v, set, BACKUP_NOW);
    backup_lagging_tell(v, set);
    if (set->lagging.n > 0) {
        return verb_fail(
            v, ERR_UNAVAILABLE, NULL,
            "the other shards are saved, but " BACKUP_UNSURE
            ". Check the lagging shards with `pillarbox ctl shard status`. The next backup run saves them");
    }
    if (set->unsure) {
        return verb_fail(v, ERR_STALE, NULL,
                         "the backup is kept, but " BACKUP_UNSURE
                         ". To repair the backup, add an incremental backup of all shards to it (`--incremental`)");
    }
    if (backup_set_lacks(set)) {
        return verb_fail(
            v, ERR_HERE(ERR_CORRUPT), NULL,
            "the backup is kept, but it is incomplete, because some data in the cluster is damaged. Keep your older "
            "backups: `pillarbox ctl restore --damaged` may be able to repair the damage from them");
    }
    return OK;
}

enum err backup_fail(struct verb *v, enum err e, const struct buf *why)
{
    return verb_fail(v, e, NULL, "%.*s%s%s", (int)why->len, (const char *)buf_slice(why).p, why->len > 0 ? ": " : "",
                     err_text(e));
}

void backup_report(const struct backup *b)
{
    double s = (double)(clock_perf_us() - b->began_us) / 1e6;
    double mib = (double)b->taken.raw_bytes / 1048576.0;
    (b->place->kind == PLACE_STREAM ? verb_advise : verb_say)(
        b->verb, "%llu bases, %llu logs: %.1f MiB, %.1f MiB stored, in %.1f s (%.1f MiB/s)%s",
        (unsigned long long)b->taken.full_backups, (unsigned long long)b->taken.logs, mib,
        (double)b->taken.stored_bytes / 1048576.0, s, s > 0 ? mib / s : 0,
        backup_set_is_encrypted(b->set) ? ", encrypted" : "");
}

void backup_say_reach(struct verb *v, const char *dir, const struct backup_set *set)
{
    char time[BACKUP_TIME_BYTES];
    backup_time_text(backup_set_reach_ms(set), time);
    verb_say(v, "%s: reaches up to %s", dir, time);
    verb_flush(v);
}

enum err backup_chains_admit(const struct place *p, struct u128 *out_cluster, bool *out_is_rolling, struct buf *why)
{
    const Pb__ReadMapResult *map;
    TRY(backup_cluster_read(p->verb, &map, out_cluster));
    TRY(place_key_check(p, why));
    TRY(backup_replacement_check(p, out_cluster, why));
    *out_is_rolling = backup_map_is_rolling(map);
    return backup_serving_check(map, why);
}

static enum err locked_make(struct backup *b, const Pb__ReadMapResult *map, struct buf *why)
{
    if (b->incremental && backup_map_is_rolling(map)) {
        return rolling_run(b, why);
    }
    return backup_write(b, &(struct backup_write){.bases = NULL}, why);
}

enum err backup_make(struct backup *b, struct buf *why)
{
    const Pb__ReadMapResult *map;
    struct u128 cluster;
    int lock = -1;
    b->began_us = clock_perf_us();
    TRY(backup_cluster_read(b->verb, &map, &cluster));
    TRY(backup_serving_check(map, why));
    if (b->one_shard && b->shard > map->shards) {
        return EXPLAIN(why, ERR_INVAL, "no such shard: the cluster has shards 0 (the directory) to %u", map->shards);
    }
    TRY(place_key_check(b->place, why));
    if (b->place->kind != PLACE_FOLDER) {
        return locked_make(b, map, why);
    }
    const bool may_resume = b->place->keys.n > 0 && place_is_encrypted(b->place, b->chain);
    if ((!b->incremental || b->predecessor != 0) && !may_resume) {
        TRY(backup_dir_make(b->dir, why));
    }
    TRY(backup_dir_lock(b->dir, &lock, why));
    enum err e = locked_make(b, map, why);
    (void)close(lock);
    return e;
}
