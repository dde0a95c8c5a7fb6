#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/admin/backup/restore/archive_use.h"
#include "deploy/admin/backup/data_owner.h"
#include "deploy/admin/backup/offline_store.h"
#include "deploy/admin/backup/restore/restore.h"
#include "deploy/admin/survey/no_cluster.h"
#include "deploy/config/node_keys.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "replication/log/kv_checked.h"
#include "replication/volume_owner.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/restore/backup_restore.h"
#include "storage/kv/kv_lmdb.h"
#include "storage/node/local/node_dir.h"

/* A file with the new cluster's id. It tells the store of a killed restore from one that has lost its node.id. */
#define UNFINISHED "restore.unfinished"

static enum err owner_put(struct kv *kv, const struct node_identity *id)
{
    const struct volume_owner owner = {.cluster = id->cluster, .node = id->node};
    struct kv_txn *t;
    TRY(kv_begin(kv, true, &t));
    enum err e = volume_owner_put(t, &owner);
    if (e != OK) {
        kv_abort(t);
        return e;
    }
    return kv_commit(t);
}

struct offline_restore {
    const struct restore_asked *asked;
    const struct backup_set *set;
    const struct node_identity *id;
};

static uint32_t offline_uids_choose(const void *ctx, uint8_t level)
{
    const struct offline_restore *r = ctx;
    return restore_uids_choose(r->asked, r->set, &r->id->cluster, level);
}

static enum err restore_cluster_fill(struct kv *kv, const struct node_identity *id, const struct backup_set *set,
                                     const struct restore_asked *a, struct backup_restored *totals, struct buf *why)
{
    const struct offline_restore restore = {a, set, id};
    const struct backup_restore_config cfg = {.set = set,
                                              .dir = a->from,
                                              .kv = kv,
                                              .node = id->node,
                                              .until_ms = a->until_ms,
                                              .dedupe_ms = a->dedupe_ms,
                                              .new_cluster = true,
                                              .uids_choose = offline_uids_choose,
                                              .ctx = &restore};
    TRY(owner_put(kv, id));
    return backup_restore_cluster(&cfg, totals, why);
}

static enum err restore_cluster_store(const struct backup_set *set, const struct restore_asked *a,
                                      struct node_identity *id, struct backup_restored *totals, struct buf *why)
{
    char path[1200];
    struct kv *kv;
    snprintf(path, sizeof(path), "%s/volume.mdb", a->data_dir);
    const struct kv_lmdb_config kc = {.path = path, .map_bytes = a->map_bytes};
    TRY(offline_store_open(&kc, &kv, why));
    enum err e = a->has_damaged_rows ? kv_checked_start(kv) : OK; /* only a row with a checksum can be damaged */
    if (e == OK) {
        e = restore_cluster_fill(kv, id, set, a, totals, why);
    }
    kv_close(kv);
    id->level = totals->level;
    return e;
}

/* --- restores that were killed --- */

static const char *unfinished_path(const char *dir, char out[BACKUP_PATH_BYTES_MAX])
{
    snprintf(out, BACKUP_PATH_BYTES_MAX, "%s/" UNFINISHED, dir);
    return out;
}

static void unfinished_remove(const char *dir)
{
    char path[BACKUP_PATH_BYTES_MAX];
    (void)unlink(unfinished_path(dir, path));
}

static enum err unfinished_write(const char *dir, const struct node_identity *id, struct buf *why)
{
    char hex[33];
    int fd;
    u128_hex(&id->cluster, hex);
    TRY(backup_io_create(dir, UNFINISHED, &fd, why));
    enum err wrote = backup_fd_write(&fd, slice_str(hex));
    TRY(backup_io_done(fd));
    TRY(wrote);
    return backup_io_dir_sync(dir, why);
}

/* Deletes what a killed restore has left. True: it had only the file UNFINISHED left to remove. */
static bool unfinished_settle(const char *dir)
{
    char path[BACKUP_PATH_BYTES_MAX];
    struct node_identity id;
    struct u128 cluster;
    SCOPED_BUF(text, 8192);
    SCOPED_BUF(quiet, 8192);
    if (file_read(unfinished_path(dir, path), &text, NULL) != OK) {
        return false;
    }
    enum err e = node_dir_read(dir, &id, &quiet);
    if (e == ERR_NOTFOUND) { /* the file stays, so that a node which waits here goes on waiting */
        offline_store_remove(dir);
        return false;
    }
    unfinished_remove(dir);
    return e == OK && u128_from_hex(buf_slice(&text), &cluster) == OK && u128_eq(&cluster, &id.cluster);
}

/* --- the restore --- */

/* Nodes that start by themselves would join either cluster. Without them an operator may well restore a copy. */
static enum err others_check(struct verb *v, const struct restore_asked *a, struct buf *why)
{
    SCOPED(config_fini) struct config cfg = {0};
    TRY(verb_config(v, &cfg));
    if (!cluster_starts_by_itself(&cfg)) {
        return OK;
    }
    TRY(no_cluster_check(&cfg, why));
    if (strcmp(cfg.cluster_start, "auto") == 0) {
        verb_warn(v,
                  "the nodes have not formed a cluster yet, so all shards will be restored into the single data "
                  "directory %s. To distribute the shards over several nodes instead, use --nodes N, which waits for "
                  "the cluster to form",
                  a->data_dir);
    }
    return OK;
}

/* node.id is written last, so that an incomplete directory belongs to no node. The node may be waiting in the
 * directory, and may have set the data of a removed node aside there. */
static enum err restore_cluster_make(struct verb *v, const struct backup_set *set, const struct restore_asked *a,
                                     struct node_identity *id, struct backup_restored *totals, struct buf *why)
{
    static const char *const ignored[] = {
        UNFINISHED, "node.id.[0-9]*", "running.yaml", "running.yaml.new", "relays", "removed-*", NULL};
    TRY(backup_dir_check_empty(a->data_dir, ignored, why));
    TRY(others_check(v, a, why));
    TRY(unfinished_write(a->data_dir, id, why));
    enum err e = restore_cluster_store(set, a, id, totals, why);
    if (e == OK) {
        TRY(node_dir_restored(a->data_dir, id, why));
    } else if (e != ERR_LOCKED) { /* then the store is that of another process */
        offline_store_remove(a->data_dir);
    }
    unfinished_remove(a->data_dir);
    return e;
}

void restore_say_queue(struct verb *v, const struct backup_restored *totals)
{
    if (totals->queue_stopped) {
        verb_say(v, "The queue is stopped: no mail leaves until `pillarbox ctl queue start`.");
    }
    if (totals->queued > 0) {
        verb_say(v,
                 "Queued messages, which may have been sent since: %llu. `pillarbox ctl queue list` shows them, and "
                 "`queue drop` removes them.",
                 (unsigned long long)totals->queued);
    }
}

void restore_say(struct verb *v, const char *what, const struct backup_restored *totals, uint64_t began_us)
{
    double s = (double)(clock_perf_us() - began_us) / 1e6;
    double mib = (double)totals->bytes / 1048576.0;
    verb_say(v, "%s: %llu rows, %llu log entries, %.1f MiB in %.1f s (%.1f MiB/s)", what,
             (unsigned long long)totals->rows, (unsigned long long)totals->entries, mib, s, s > 0 ? mib / s : 0);
    restore_say_queue(v, totals);
    if (totals->broken > 0) {
        verb_warn(v,
                  "%llu message parts could not be restored, because they were already damaged in the cluster before "
                  "the backup was taken. Run `pillarbox ctl scrub start` to find the affected messages, and `scrub "
                  "status` to list them",
                  (unsigned long long)totals->broken);
    }
    if (totals->lost > 0) {
        verb_warn(v,
                  "%llu accounts (such as %s) were not restored, because they were moving between shards at the point "
                  "in time that you restored. Create these accounts again, and then restore each with --account and a "
                  "different time in --until",
                  (unsigned long long)totals->lost, totals->lost_name);
    }
}

void restore_say_archive(struct verb *v, const struct backup_set *set, const struct restore_asked *a, bool has_packs)
{
    if (has_packs || a->has_archive) {
        archive_use_say_unclaimed(v);
    }
    if (has_packs) {
        archive_use_warn_age(v, u64_min(a->until_ms, backup_set_reach_ms(set)), a->keep_ms);
    }
}

static enum err restore_cluster_locked(struct verb *v, const struct backup_set *set, const struct restore_asked *a,
                                       struct buf *why)
{
    const char *dir = a->data_dir;
    struct node_identity id = {.cluster = rng_u128(rng_system()), .node = {1}, .shards = set->shards, .made = true};
    struct backup_restored totals = {0};
    char hex[33];
    char what[BACKUP_PATH_BYTES_MAX + 100];
    uint64_t began_us = clock_perf_us();
    if (unfinished_settle(dir)) {
        verb_say(v, "%s: the restore before this one was complete", dir);
        return OK;
    }
    enum err e = restore_cluster_make(v, set, a, &id, &totals, why);
    data_owner_keep(dir);
    TRY(e);
    u128_hex(&id.cluster, hex);
    snprintf(what, sizeof(what), "%s: cluster %s, node 1, %u shards", dir, hex, id.shards);
    restore_say(v, what, &totals, began_us);
    restore_say_archive(v, set, a, totals.packs > 0);
    return OK;
}

enum err restore_cluster(struct verb *v, const struct backup_set *set, const struct restore_asked *a)
{
    const char *dir = a->data_dir;
    int lock = -1;
    SCOPED_BUF(why, 8192);
    if (mkdir(dir, 0700) != 0 && errno != EEXIST) {
        return verb_fail(v, ERR_HERE(ERR_IO), NULL, "%s: %s", dir, strerror(errno));
    }
    TRY(verb_fail_why(v, backup_dir_lock(dir, &lock, &why), &why));
    enum err e = restore_cluster_locked(v, set, a, &why);
    (void)close(lock);
    return verb_fail_why(v, e, &why);
}
