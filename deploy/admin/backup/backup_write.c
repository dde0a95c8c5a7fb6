#include "deploy/admin/backup/backup_write.h"

#include <unistd.h>

#include "deploy/admin/backup/transfer_client.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/backup/log_pin.h"
#include "deploy/admin/backup/lacks.h"
#include "deploy/admin/backup/backup_client.h"
#include "deploy/admin/backup/branch_runs.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_verify.h"
#include "storage/backup/encrypted/encrypted_run.h"
#include "storage/backup/failover/failover_calls.h"
#include "storage/backup/failover/join.h"
#include "storage/backup/failover/promotions.h"

/* The shards that are asked for, by the map at the start. */
struct choice {
    const struct backup *asked;
    const Pb__ReadMapResult *map;
    const struct log_pin *pin;
    struct encrypted_run *encrypted; /* NULL: the backup is plain */
    bool *renews;                    /* by shard, for those of the set at the start */
    uint32_t shards;
};

static bool shard_is_wanted(void *ctx, struct shard_id shard)
{
    const struct choice *v = ctx;
    bool led = shard.v < v->map->n_leaders && v->map->leaders[shard.v] == v->asked->node;
    return (!v->asked->one_shard || v->asked->shard == shard.v) && (v->asked->node == 0 || led);
}

static bool shard_is_outdated(void *ctx, struct shard_id shard)
{
    const struct choice *c = ctx;
    return shard.v <= c->shards && c->renews[shard.v];
}

static bool shard_renews(void *ctx, struct shard_id shard)
{
    const struct choice *c = ctx;
    if (!shard_is_outdated(ctx, shard)) {
        return false;
    }
    c->renews[shard.v] = false;
    return true;
}

static enum err checkpoint_save(void *ctx, struct buf *why)
{
    const struct choice *c = ctx;
    if (c->encrypted == NULL || !backup_is_of_all_shards(c->asked)) {
        return OK;
    }
    return encrypted_run_checkpoint(c->encrypted, why);
}

static void new_full_tell(void *ctx, struct shard_id shard, const char *reason)
{
    const struct choice *c = ctx;
    verb_advise(c->asked->verb, "shard %u: %s: a new base is taken", shard.v, reason);
}

static void unsure_tell(void *ctx, struct shard_id shard, const char *reason)
{
    const struct choice *c = ctx;
    struct verb *v = c->asked->verb;
    verb_warn(v,
              "shard %u: a replication log was too short to hold all changes made during this backup run, and %s. %s",
              shard.v, reason, log_pin_explain(c->pin, &v->arena));
}

/* A backup holds all mail, hashes and keys. */
static enum err backup_audit(const struct backup *b)
{
    struct arena *arena = &b->verb->arena;
    const char *subject = "cluster";
    if (b->one_shard) {
        subject = arena_printf(arena, "shard %u", b->shard);
    } else if (b->node != 0) {
        subject = arena_printf(arena, "node %llu", (unsigned long long)b->node);
    }
    return verb_audit_access(
        b->verb, subject,
        arena_printf(arena, "read=%s to=%s", b->incremental && b->predecessor == 0 ? "changes" : "all", b->dir));
}

static bool set_has_all_shards(const struct backup_set *set)
{
    for (struct shard_id shard = {0}; shard.v <= set->shards; shard.v++) {
        if (backup_set_tip(set, shard) == NULL) {
            return false;
        }
    }
    return true;
}

/* ERR_NOTFOUND: as increment_take. */
static enum err planned_take(struct backup *b, struct backup_write *w, struct backup_client *client,
                             struct backup_take_config cfg, struct buf *why)
{
    const struct increment_config increment = {&cfg, w->bases, INCREMENT_RANGE_BYTES_MAX};
    cfg.renews = shard_is_outdated;
    backup_client_impatient_set(client, true);
    const enum err e = increment_take(&client->connection, &increment, &b->taken, &w->lag, why);
    backup_client_impatient_set(client, false);
    return e;
}

static enum err promotion_join(const struct backup *b, const struct backup_client *client, struct encrypted_run *run,
                               struct buf *why)
{
    const enum err e = join_prepare(&client->connection, run, why);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (why->len > 0) {
        verb_warn(b->verb,
                  "%.*s. This site therefore cannot continue the backups of the site that it has replaced, and has no "
                  "backup until its full backup is finished",
                  (int)why->len, (const char *)buf_slice(why).p);
    }
    buf_reset(why);
    return OK;
}

/* Streams, backups of some shards, plain full backups and older levels follow the causes by the files' content. */
static enum err shards_take(struct backup *b, struct backup_write *w, struct backup_client *client,
                            const struct backup_take_config *cfg, struct buf *why)
{
    const bool may_plan = cfg->level >= LEVEL_ROLLING_BACKUPS && backup_is_of_all_shards(b) &&
                          b->place->kind != PLACE_STREAM && !w->copies_bases_itself;
    struct backup_taken taken;
    if (may_plan && b->incremental && set_has_all_shards(b->set)) {
        const enum err e = planned_take(b, w, client, *cfg, why);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    if (may_plan && !b->incremental && backup_set_is_encrypted(b->set)) {
        TRY(increment_take_first(&client->connection, cfg, clock_system(), rng_system(), &taken, why));
    } else {
        TRY(backup_take(&client->connection, cfg, &taken, why));
    }
    backup_taken_add(&b->taken, &taken);
    return OK;
}

static enum err files_take(struct backup *b, struct backup_write *w, const Pb__ReadMapResult *map,
                           struct encrypted_run *encrypted, struct buf *why)
{
    SCOPED(backup_client_close) struct backup_client connection = {.shared = NULL};
    SCOPED(log_pin_close) struct log_pin *pin = NULL;
    TRY(backup_audit(b));
    TRY(transfer_client_open(&connection, b->verb, b->bytes_per_s));
    TRY(log_pin_open(&connection.verb, &pin));
    const bool is_plain_stream = b->place->kind == PLACE_STREAM && encrypted == NULL;
    const size_t n_before = b->incremental ? b->set->n : 0;
    struct choice choice = {.asked = b, .map = map, .pin = pin, .encrypted = encrypted, .shards = b->set->shards};
    TRY(lacks_renewals(b->verb, b->set, &choice.renews));
    const struct backup_take_config cfg = {.set = b->set,
                                           .dir = is_plain_stream ? NULL : b->dir,
                                           .stream_fd = STDOUT_FILENO,
                                           .incremental = b->incremental,
                                           .logs_pinned = log_pin_is_known(pin),
                                           .wall_ms = clock_wall_ms(clock_system()),
                                           .level = map->cluster != NULL ? map->cluster->level : 0,
                                           .ctx = &choice,
                                           .wanted = shard_is_wanted,
                                           .renews = shard_renews,
                                           .new_full = new_full_tell,
                                           .unsure = unsure_tell,
                                           .checkpoint = checkpoint_save};
    if (b->may_join && !b->incremental && b->set->n == 0 && backup_map_is_rolling(map) &&
        verb_failover(map) == FAILOVER_PROMOTED) {
        TRY(promotion_join(b, &connection, encrypted, why));
    }
    place_progress_begin(b->place, b->set, "MiB saved");
    TRY(shards_take(b, w, &connection, &cfg, why));
    if (b->set->n == 0) {
        return EXPLAIN(why, ERR_NOTFOUND, "node %llu leads no shard, so there is nothing to back up",
                       (unsigned long long)b->node);
    }
    TRY(lacks_record(b->verb, b->set, n_before));
    b->set->progress.add = NULL;
    if (is_plain_stream) {
        return backup_take_stream_end(&cfg);
    }
    return OK;
}

/* Checks that no other copy of the cluster has written the backup that the run continues, and records the run. A
 * backup that is taken by hand gets a branch only in a bucket, which a copy with the same settings would share. */
static enum err run_register(struct backup *b, struct buf *why)
{
    const struct chain_summary last = chain_summary_of(b->chain, b->set);
    struct backup_branch *next = &b->set->branch;
    struct branch_runs runs;
    if (b->chain == PLACE_ITSELF && b->place->kind != PLACE_BUCKET && !b->incremental) {
        return OK;
    }
    TRY(branch_runs_read(b->verb, &runs));
    if (runs.is_copy && b->incremental) {
        return EXPLAIN(why, ERR_PERM, BRANCH_COPY_TEXT);
    }
    if (last.branch.id != 0 && !branch_runs_may_continue(&runs, &last)) {
        return EXPLAIN(
            why, ERR_PERM,
            "%s: cannot add to this backup, because another copy of this cluster has written it. Take a full backup to "
            "another location, or run `pillarbox ctl backup rotate`, which starts a new backup chain",
            b->dir);
    }
    if (b->branch.id != 0) {
        *next = b->branch;
        next->claim = u64_max(next->claim, last.branch.claim);
    } else if (runs.is_supported && b->chain == PLACE_ITSELF && !b->incremental) {
        next->id = branch_id_new();
    }
    if (next->id == 0) {
        return OK;
    }
    return branch_run_begin(b->verb, &runs, b->chain != PLACE_ITSELF, b->set);
}

static enum err plain_continue(struct backup *b, struct buf *why)
{
    const struct u128 cluster = b->set->cluster;
    TRY(backup_dir_load(b->dir, b->set, why));
    if (!u128_eq(&b->set->cluster, &cluster)) {
        return EXPLAIN(why, ERR_INVAL, "%s: this is a backup of another cluster", b->dir);
    }
    if (b->place->keys.n > 0) {
        return EXPLAIN(why, ERR_INVAL,
                       "%s: this backup is not encrypted, but backup.key_file is set, and encrypted data cannot be "
                       "added to an unencrypted backup; begin a new backup",
                       b->dir);
    }
    return OK;
}

static enum err plain_write(struct backup *b, struct backup_write *w, const Pb__ReadMapResult *map, struct buf *why)
{
    if (b->incremental) {
        TRY(plain_continue(b, why));
    }
    TRY(run_register(b, why));
    const size_t n_before = b->set->n;
    TRY(files_take(b, w, map, NULL, why));
    if (b->place->kind == PLACE_STREAM) {
        return OK;
    }
    if (b->verify) {
        struct backup_verified verified = {0};
        TRY(backup_verify_from(b->dir, b->set, n_before, &verified, why));
    }
    return backup_dir_save(b->dir, b->set, why);
}

static enum err resumption_check(const struct backup *b, struct buf *why)
{
    uint32_t saved = 0;
    if (b->incremental || b->set->n == 0) {
        return OK;
    }
    if (!backup_is_of_all_shards(b)) {
        return EXPLAIN(why, ERR_NONEMPTY,
                       "%s: this location contains an unfinished backup of all shards, so a backup of only some shards "
                       "cannot be written there",
                       b->dir);
    }
    for (struct shard_id shard = {1}; shard.v <= b->set->shards; shard.v++) {
        saved += backup_set_tip(b->set, shard) != NULL;
    }
    verb_say(b->verb, "%s: resuming its full backup, which has %u of %u shards", b->dir, saved, b->set->shards);
    return OK;
}

/* This is how a site learns that its standby site has been promoted. */
enum err backup_replacement_check(const struct place *p, const struct u128 *cluster, struct buf *why)
{
    struct verb *v = p->verb;
    const struct backup_objects root = place_objects(p, PLACE_ITSELF);
    SCOPED(backup_client_close) struct backup_client client = {.shared = NULL};
    struct u128 successor;
    bool is_replaced = false;
    char hex[33];
    if (p->kind == PLACE_BUCKET) {
        TRY(promotions_find_successor(&root, cluster, &successor, &is_replaced, why));
    }
    if (!is_replaced) {
        return OK;
    }
    u128_hex(&successor, hex);
    verb_warn(v, "the standby site %s has been promoted, and has replaced this cluster", hex);
    TRY(backup_client_open(&client, v, 0));
    TRY(failover_replace(&client.connection, why));
    return EXPLAIN(why, ERR_PERM,
                   "this cluster has been replaced by a standby site. It now refuses mail with SMTP code 451, and its "
                   "queue is stopped. Keep this cluster's disks: `pillarbox ctl cluster late-mail` can recover from "
                   "them the mail that arrived too late to reach the standby site");
}

static enum err encrypted_take(struct backup *b, struct backup_write *w, const Pb__ReadMapResult *map,
                               struct encrypted_run *run, struct buf *why)
{
    if (w->merge != NULL) {
        return encrypted_run_commit_merge(run, w->merge->level, &w->merge->merged, why);
    }
    TRY(resumption_check(b, why));
    TRY(files_take(b, w, map, run, why));
    if (b->before_commit != NULL) {
        TRY(b->before_commit(b->ctx, why));
    }
    if (b->chain != PLACE_ITSELF) {
        TRY(backup_replacement_check(b->place, &b->set->cluster, why));
    }
    return encrypted_run_commit(run, why);
}

/* A failed run deletes nothing in a bucket, which may be locked or down. A folder may be full. */
static enum err encrypted_write(struct backup *b, struct backup_write *w, const Pb__ReadMapResult *map, struct buf *why)
{
    struct encrypted_run run = {.set = b->set,
                                .incremental = b->incremental,
                                .is_stream = b->place->kind == PLACE_STREAM,
                                .is_rolling = backup_map_is_rolling(map),
                                .predecessor_s = b->predecessor,
                                .predecessor_is_damaged = b->predecessor_is_damaged};
    b->set->objects = place_objects(b->place, b->chain);
    b->set->objects.reads_back = b->verify;
    if (!b->incremental) { /* A full backup writes its first manifest at once. */
        TRY(run_register(b, why));
    }
    TRY(encrypted_run_begin(&run, clock_wall_ms(clock_system()), rng_system(), why));
    if (why->len > 0) {
        verb_warn(b->verb, "%.*s; the data of that earlier run is saved again by this backup", (int)why->len,
                  (const char *)buf_slice(why).p);
        buf_reset(why);
    }
    if (b->incremental) {
        TRY(run_register(b, why));
    }
    b->incremental = run.incremental;
    const enum err e = encrypted_take(b, w, map, &run, why);
    w->manifest = run.written;
    if (e != OK && b->place->kind == PLACE_FOLDER) {
        encrypted_run_abort(&run);
    }
    return e;
}

enum err backup_cluster_read(struct verb *v, const Pb__ReadMapResult **out_map, struct u128 *out_cluster)
{
    TRY(verb_map(v, out_map));
    if ((*out_map)->cluster_id.len != sizeof(out_cluster->b) || (*out_map)->shards > SHARDS_MAX) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    memcpy(out_cluster->b, (*out_map)->cluster_id.data, sizeof(out_cluster->b));
    return OK;
}

enum err backup_serving_check(const Pb__ReadMapResult *map, struct buf *why)
{
    if (verb_is_restoring(map)) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the cluster %s", verb_closed_text(map));
    }
    if (verb_failover(map) == FAILOVER_DRILL) {
        return EXPLAIN(why, ERR_PERM,
                       "the cluster is a standby site in a drill (a failover test), and cannot be backed up");
    }
    return OK;
}

bool backup_is_encrypted(const struct backup *b)
{
    return b->incremental && b->predecessor == 0 ? place_is_encrypted(b->place, b->chain) : b->place->keys.n > 0;
}

static void map_reader_fini(struct verb *reader)
{
    arena_fini(&reader->arena);
}

/* A run may write thousands of manifests, so the map is not kept in the command's arena. */
enum err backup_write(struct backup *b, struct backup_write *w, struct buf *why)
{
    const Pb__ReadMapResult *map;
    uint32_t shards;
    TRY(verb_shards(b->verb, &shards)); /* This connects, before the connection is copied. */
    SCOPED(map_reader_fini) struct verb reader = *b->verb;
    arena_init(&reader.arena, b->verb->arena.limit_bytes);
    TRY(backup_cluster_read(&reader, &map, &b->set->cluster));
    TRY(backup_serving_check(map, why));
    b->set->shards = map->shards;
    if (backup_is_encrypted(b)) {
        return encrypted_write(b, w, map, why);
    }
    return plain_write(b, w, map, why);
}
