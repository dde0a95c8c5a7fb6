#include "storage/backup/failover/follow.h"

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_numbers.h"
#include "storage/backup/failover/staged.h"
#include "storage/backup/restore/backup_damaged.h"
#include "storage/mailbox/pb.h"

struct pass {
    const struct follow_config *cfg;
    struct backup_input in;
    struct backup_phases phases;
    struct backup_loaded loaded;
    struct failover_row row; /* the cluster, its shards, and the owner */
    uint64_t *bytes;         /* by shard; only until the first pass has ended */
    bool any_is_ahead;       /* atomic */
    bool has_downloads;      /* atomic */
    bool any_loads;          /* atomic: a shard needs its full backup */
};

static const struct shard_id directory = {0};

static void pass_fini(struct pass *x)
{
    backup_phases_fini(&x->phases);
    mem_free(x->bytes);
}

/* --- the way of one shard --- */

/* An unbroken sequence of a shard's logs, with its full backups. A shard that has loaded one of those remembers the
 * series, which later chains continue. While it is loading, it remembers the full backup itself. */
struct series {
    const struct backup_set *set;
    const struct backup_entry *oldest; /* The full backup that began it, unless its chain is not loaded. */
    const struct backup_entry *full;   /* The latest one. */
    const struct backup_entry *last;
};

/* Returns the full backup of the series that has this id, or the latest one for 0, or NULL. */
static const struct backup_entry *series_full(const struct series *s, uint64_t id)
{
    for (const struct backup_entry *b = backup_set_last_base(s->set, s->last->shard); b != NULL;
         b = backup_set_before(s->set, b)) {
        if (b->series == s->last->series && (id == 0 || backup_entry_id(b) == id)) {
            return b;
        }
    }
    if (s->oldest->kind == BACKUP_FULL && (id == 0 || s->oldest->series == id)) {
        return s->oldest;
    }
    return NULL;
}

static bool series_is_named(const struct series *s, uint64_t name)
{
    return name != 0 && (s->last->series == name || series_full(s, name) != NULL);
}

/* name 0: the latest. */
static bool series_find(const struct backup_set *set, struct shard_id shard, uint64_t name, struct series *out)
{
    for (const struct backup_entry *last = backup_set_tip(set, shard); last != NULL;
         last = backup_set_before(set, out->oldest)) {
        *out = (struct series){.set = set, .oldest = last, .last = last};
        while (out->oldest->kind != BACKUP_FULL && backup_set_before(set, out->oldest) != NULL) {
            out->oldest = backup_set_before(set, out->oldest);
        }
        out->full = series_full(out, 0);
        if (name == 0 || series_is_named(out, name)) {
            return out->full != NULL;
        }
    }
    return false;
}

/* Whether the series has all entries that the shard still needs. */
static bool series_continues(const struct series *s, const struct failover_status *at)
{
    const uint64_t before_first = s->oldest->kind == BACKUP_FULL ? s->oldest->index : s->oldest->first - 1;
    return at->index != 0 && at->index >= before_first && series_is_named(s, at->full);
}

/* Below LEVEL_ROLLING_BACKUPS, each chain begins a new series. This finds the logs of the other chain that lead from
 * the shard's state to that series. They must have been saved after its full backup: only that shows both to be of one
 * history, since a cluster that was put back to older disks uses its indexes again. */
static bool overlap_find(const struct pass *x, const struct failover_status *at, const struct series *goal,
                         struct series *out)
{
    const struct backup_entry *full = goal->oldest;
    return full->kind == BACKUP_FULL && x->cfg->other != NULL && at->full != 0 &&
           series_find(x->cfg->other, full->shard, at->full, out) && series_continues(out, at) &&
           out->last->index >= full->index && out->last->wall_ms >= full->wall_ms && out->full->left_out == 0;
}

static enum err goal_find(const struct pass *x, struct shard_id shard, struct series *out, struct buf *why)
{
    if (!series_find(x->in.set, shard, 0, out)) {
        return EXPLAIN(why, ERR_HERE(ERR_CORRUPT), "shard %u: the backup contains no data for this shard", shard.v);
    }
    return OK;
}

static enum err shard_survey(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct pass *x = user;
    struct failover_status at;
    struct series goal;
    struct series own;
    TRY(failover_status_get(l, shard, &at, why));
    TRY(goal_find(x, shard, &goal, why));
    if (!series_continues(&goal, &at) && !overlap_find(x, &at, &goal, &own)) {
        __atomic_store_n(&x->any_loads, true, __ATOMIC_RELAXED);
    } else if (at.index > goal.last->index) {
        __atomic_store_n(&x->any_is_ahead, true, __ATOMIC_RELAXED);
    }
    return OK;
}

/* --- its steps --- */

struct shard_pass {
    struct pass *pass;
    const struct backup_connection *connection;
    struct shard_id shard;
    struct failover_status at;
    struct buf *why;
};

static enum err shard_step(struct shard_pass *s, struct failover_step *step)
{
    return failover_step_send(s->connection, &s->pass->phases, s->shard, step, &s->at, s->why);
}

struct failover_step follow_step_of(const struct failover_row *pass)
{
    struct failover_step step = failover_step_of(PB__OP_RESTORE__STEP__FOLLOW);
    step.op.shards = pass->shards;
    step.failover.cluster = pb_bytes(slice_make(&pass->cluster, sizeof(pass->cluster)));
    step.failover.owner = pass->owner;
    return step;
}

static enum err shard_join(struct shard_pass *s)
{
    const struct follow_config *cfg = s->pass->cfg;
    const struct backup_entry *tip = backup_set_tip(cfg->load.set, s->shard);
    struct failover_step step = follow_step_of(&s->pass->row);
    step.op.index = backup_set_index_max(cfg->load.set, s->shard) + FAILOVER_INDEX_GAP;
    step.op.afresh = cfg->load.afresh;
    step.failover.urgent = cfg->urgent;
    step.failover.lag_max_ms = cfg->lag_max_ms;
    if (tip != NULL && backup_numbers_has(&cfg->load.set->lagging, s->shard.v)) {
        step.failover.reach_ms = tip->wall_ms;
    }
    return shard_step(s, &step);
}

static struct backup_upload upload_of(const struct shard_pass *s)
{
    return backup_phases_upload(s->connection, &s->pass->phases, s->shard, s->why);
}

static enum err logs_upload(const struct shard_pass *s, const struct series *from, uint64_t last)
{
    const struct backup_input in = {.set = from->set, .dir = from->set->objects.url};
    struct backup_upload u = upload_of(s);
    SCOPED(backup_numbers_fini) struct backup_numbers places = {.at = NULL};
    SCOPED(backup_set_fini) struct backup_set logs = {0};
    for (const struct backup_entry *f = from->last; f != NULL && f->kind == BACKUP_LOG && f->index > s->at.index;
         f = backup_set_before(from->set, f)) {
        if (f->first <= last && s->at.index < last && backup_entry_is_stored(f)) {
            TRY(backup_numbers_add(&places, (uint64_t)(f - from->set->files)));
        }
    }
    while (places.n > 0) {
        TRY(backup_set_add(&logs, &from->set->files[places.at[--places.n]]));
    }
    return backup_upload_logs(&u, &in, &logs, s->at.index, last);
}

/* This step also reads the shard's position again. */
static enum err series_join(struct shard_pass *s, const struct series *goal)
{
    struct failover_step step = failover_step_of(PB__OP_RESTORE__STEP__REBASE);
    step.op.backup = goal->last->series;
    return shard_step(s, &step);
}

static enum err full_load(struct shard_pass *s, const struct series *goal, const struct backup_entry *full)
{
    struct pass *x = s->pass;
    TRY(backup_phases_wipe(s->connection, s->shard, &x->phases, s->why));
    TRY(backup_phases_await(s->connection, s->shard, &x->phases, s->why));
    struct backup_upload u = upload_of(s);
    if (x->bytes != NULL || staged_load(&u, backup_entry_id(full)) != OK) {
        TRY(backup_upload_full(&u, &x->in, full));
    }
    return series_join(s, goal);
}

/* A site that has had its first load must stay able to serve, even if the bucket is lost in the middle of this. */
static enum err full_download(struct shard_pass *s, const struct series *goal)
{
    const struct follow_config *cfg = s->pass->cfg;
    const struct backup_upload u = upload_of(s);
    if (s->pass->bytes != NULL || planted(PLANT_RELOAD_EARLY)) {
        return OK;
    }
    __atomic_store_n(&s->pass->has_downloads, true, __ATOMIC_RELAXED);
    const enum err e = staged_download(&u, goal->set, goal->full);
    if (e != ERR_FULL && e != ERR_UNSUPPORTED) {
        return e;
    }
    buf_reset(s->why);
    if (cfg->reloads_unprotected != NULL) {
        cfg->reloads_unprotected(cfg->load.ctx, s->shard, e);
    }
    return OK;
}

/* index: where the shard's own log is to continue, or 0 if it lies far enough ahead. */
static enum err shard_reload(struct shard_pass *s, const struct series *goal, uint64_t index)
{
    const struct follow_config *cfg = s->pass->cfg;
    struct failover_step step = failover_step_of(PB__OP_RESTORE__STEP__RELOAD);
    if (s->at.full != 0 && cfg->reloads != NULL) {
        cfg->reloads(cfg->load.ctx, s->shard);
    }
    TRY(full_download(s, goal));
    step.op.backup = backup_entry_id(goal->full);
    step.op.index = index;
    TRY(shard_step(s, &step));
    return full_load(s, goal, goal->full);
}

/* Afterwards the shard belongs to the goal's series: it has come up to it by logs, or has loaded a full backup. */
static enum err shard_rebase(struct shard_pass *s, const struct series *goal)
{
    const struct backup_entry *half_loaded = s->at.index == 0 && s->at.full != 0 ? series_full(goal, s->at.full) : NULL;
    struct series own;
    if (goal->last->index + RESTORING_INDEX_GAP > s->at.floor) {
        return shard_reload(s, goal, goal->last->index + FAILOVER_INDEX_GAP);
    }
    if (half_loaded != NULL) {
        return full_load(s, goal, half_loaded);
    }
    if (series_continues(goal, &s->at) || (planted(PLANT_FOLLOW_ANY_BASE) && s->at.index != 0)) {
        if (s->at.full == goal->last->series) {
            return OK;
        }
        return series_join(s, goal);
    }
    if (overlap_find(s->pass, &s->at, goal, &own)) {
        const enum err e = logs_upload(s, &own, goal->oldest->index);
        if (e != ERR_CORRUPT) {
            TRY(e);
            return series_join(s, goal);
        }
        buf_reset(s->why);
    }
    return shard_reload(s, goal, 0);
}

static enum err ahead_explain(struct buf *why)
{
    return EXPLAIN(why, ERR_HERE(ERR_CORRUPT),
                   "the standby site is ahead of the backups: it has loaded data from a backup run that is no longer "
                   "in the backup bucket");
}

/* A log that a later full backup replaces may be damaged, or be deleted with its chain. */
static enum err shard_load(struct shard_pass *s, const struct series *goal)
{
    TRY(shard_rebase(s, goal));
    if (s->at.index > goal->last->index) {
        return ahead_explain(s->why);
    }
    const enum err e = logs_upload(s, goal, UINT64_MAX);
    if (e != ERR_CORRUPT || goal->full->left_out > 0) {
        return e;
    }
    TRY(failover_status_get(s->connection, s->shard, &s->at, s->why));
    if (goal->full->index <= s->at.index) {
        return e;
    }
    buf_reset(s->why);
    TRY(shard_reload(s, goal, 0));
    return logs_upload(s, goal, UINT64_MAX);
}

static enum err shard_follow(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct pass *x = user;
    struct shard_pass s = {.pass = x, .connection = l, .shard = shard, .why = why};
    struct failover_step empty = failover_step_of(PB__OP_RESTORE__STEP__RELOAD);
    struct series goal;
    TRY(shard_join(&s));
    if (shard.v > x->in.set->shards) {
        if (s.at.full != 0) {
            TRY(shard_step(&s, &empty));
        }
        return backup_phases_wipe(l, shard, &x->phases, why);
    }
    TRY(goal_find(x, shard, &goal, why));
    return shard_load(&s, &goal);
}

static enum err shard_close(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    return shard_join(&(struct shard_pass){.pass = user, .connection = l, .shard = shard, .why = why});
}

/* --- the cluster --- */

static enum err state_check(const struct pass *x, const struct failover_status *now, struct buf *why)
{
    if (failover_is_promoted(&now->row)) {
        return EXPLAIN(why, ERR_STALE, "the standby site has been promoted, so it loads no more backups");
    }
    if (now->row.state != FAILOVER_STANDBY_SITE && (now->phase != RESTORING_NONE || !now->empty)) {
        return EXPLAIN(why, ERR_NONEMPTY,
                       "a standby site must begin as a new cluster: it must have no domain, and no backup may have "
                       "been restored into it");
    }
    if (now->row.state != FAILOVER_NONE && !u128_eq(&now->row.cluster, &x->row.cluster) && !x->cfg->load.afresh) {
        return EXPLAIN(why, ERR_EXISTS, "these backups were not written by the cluster that the standby site follows");
    }
    return OK;
}

static enum err first_load_admit(struct pass *x, const struct failover_status *now, struct buf *why)
{
    const struct backup_load_config *cfg = &x->cfg->load;
    x->any_loads = true;
    x->bytes = mem_calloc(cfg->set->shards + 1, sizeof(*x->bytes));
    TRY_ALLOC(x->bytes);
    for (struct shard_id shard = {0}; shard.v <= cfg->set->shards; shard.v++) {
        TRY(backup_input_bytes(&x->in, shard, &x->bytes[shard.v], why));
    }
    if (cfg->admit == NULL || u128_eq(&now->row.cluster, &x->row.cluster)) {
        return OK;
    }
    return cfg->admit(cfg->ctx, x->bytes, why);
}

/* Changes nothing, so that a chain which cannot be followed leaves the site whole. */
static enum err pass_survey(const struct backup_connection *l, struct pass *x, const struct failover_status *now,
                            struct buf *why)
{
    bool lacks_rows = false;
    uint32_t shards;
    TRY(state_check(x, now, why));
    if (now->row.reach_ms == 0 || !u128_eq(&now->row.cluster, &x->row.cluster)) {
        TRY(first_load_admit(x, now, why));
    } else {
        TRY(l->shards(l, &shards));
        TRY(l->each(l, 0, u32_min(shards, x->row.shards), shard_survey, x, why));
    }
    if (x->any_loads) {
        TRY(backup_lacks_state(&x->in, &lacks_rows, why));
    }
    if (lacks_rows) {
        return EXPLAIN(why, ERR_HERE(ERR_CORRUPT),
                       "the standby site cannot load this backup: the backup omits damaged rows of the database, and "
                       "replicas cannot be built without those rows");
    }
    return OK;
}

/* The directory is asked again after the number of shards: a pass that is late must not close a shard which the
 * promoted cluster has added since. In a first load all shards are closed at once, so that their logs skip together. */
static enum err pass_begin(const struct backup_connection *l, struct pass *x, struct buf *why)
{
    const struct backup_load_config *cfg = &x->cfg->load;
    TRY(shard_close(l, directory, x, why));
    if (cfg->prepare != NULL) {
        TRY(cfg->prepare(cfg->ctx, x->bytes, why));
    }
    TRY(l->shards(l, &x->loaded.shards));
    if (x->loaded.shards < x->row.shards) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the cluster has %u shards, and the backup needs %u", x->loaded.shards,
                       x->row.shards);
    }
    TRY(shard_close(l, directory, x, why));
    if (x->bytes == NULL) {
        return OK;
    }
    return l->each(l, 1, x->loaded.shards, shard_close, x, why);
}

enum err follow_pass(const struct backup_connection *l, const struct follow_config *cfg, struct buf *why)
{
    const struct backup_set *set = cfg->load.set;
    SCOPED(pass_fini) struct pass x = {.cfg = cfg, .in = {.set = set, .dir = cfg->load.dir, .until_ms = BACKUP_NOW}};
    struct failover_step end = failover_step_of(PB__OP_RESTORE__STEP__FOLLOWED);
    struct failover_status now;
    x.row = (struct failover_row){.cluster = set->cluster, .shards = set->shards, .owner = rng_u64(rng_system())};
    TRY(backup_phases_init(&x.phases, &cfg->load, &x.loaded, why));
    TRY(failover_status_get(l, directory, &now, why));
    TRY(pass_survey(l, &x, &now, why));
    if (x.any_is_ahead && now.row.complete == now.attempt) {
        return OK; /* the site has all of a run that the bucket has lost, and the next run saves it again */
    }
    if (x.any_is_ahead) {
        return ahead_explain(why);
    }
    x.phases.attempt = now.attempt + 1;
    TRY(pass_begin(l, &x, why));
    backup_leaders_get(l, x.loaded.shards, x.phases.leaders);
    TRY(l->each(l, 0, x.loaded.shards, shard_follow, &x, why));
    end.failover.reach_ms = backup_set_reach_ms(set);
    end.failover.chain_s = cfg->manifest.began_s;
    end.failover.manifest = (char *)(uintptr_t)cfg->manifest.manifest.text;
    TRY(failover_step_send(l, &x.phases, directory, &end, &now, why));
    if (x.has_downloads) {
        staged_drop(l, x.loaded.shards);
    }
    return OK;
}
