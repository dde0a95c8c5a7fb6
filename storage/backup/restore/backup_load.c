#include "storage/backup/restore/backup_load.h"

#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "storage/backup/restore/backup_cuts.h"
#include "storage/backup/restore/backup_phases.h"

#define RUNS_MAX 3

struct loading {
    const struct backup_load_config *cfg;
    struct backup_loaded *out;
    struct backup_input in;
    uint64_t *cuts;
    uint64_t *bytes; /* by shard of the backup */
    uint64_t name;   /* of the backup and the time */
    struct backup_phases phases;
};

static const struct shard_id directory = {0};

static void loading_fini(struct loading *x)
{
    backup_phases_fini(&x->phases);
    mem_free(x->cuts);
    mem_free(x->bytes);
}

/* --- the backup --- */

/* An increment that is added later does not change what a time means. */
static enum err shard_measure(struct loading *x, struct shard_id shard, struct buf *why)
{
    SCOPED(backup_plan_fini) struct backup_plan plan = {.logs = NULL};
    TRY(backup_set_plan(x->in.set, shard, x->in.until_ms, &plan, why));
    if (x->cuts[shard.v] > 1) { /* else the shard did not exist yet */
        const uint64_t what[] = {x->name, shard.v, plan.full->crc, plan.full->index, x->cuts[shard.v]};
        x->name = hash_stable(what, sizeof(what));
    }
    return backup_input_bytes(&x->in, shard, &x->bytes[shard.v], why);
}

/* Finds out whether the backup can be restored to that time, before the cluster is changed. */
static enum err backup_open(struct loading *x, struct buf *why)
{
    const struct backup_load_config *cfg = x->cfg;
    x->in = (struct backup_input){.set = cfg->set, .dir = cfg->dir, .until_ms = cfg->until_ms};
    x->name = hash_stable(cfg->set->cluster.b, sizeof(cfg->set->cluster.b)) + BACKUP_PAGE_BYTES;
    x->bytes = mem_calloc(cfg->set->shards + 1, sizeof(*x->bytes));
    TRY_ALLOC(x->bytes);
    TRY(backup_phases_init(&x->phases, cfg, x->out, why));
    TRY(backup_cuts_find(&x->in, &x->cuts, why));
    x->in.cuts = x->cuts;
    for (struct shard_id shard = {0}; shard.v <= cfg->set->shards; shard.v++) {
        TRY(shard_measure(x, shard, why));
    }
    x->phases.store.cuts = x->cuts;
    return backup_shard_fill(&x->phases.directory);
}

/* --- steps of a shard --- */

static Pb__OpRestore begin_of(const struct loading *x, struct shard_id shard)
{
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    op.step = PB__OP_RESTORE__STEP__BEGIN;
    op.attempt = shard.v == directory.v ? 0 : x->phases.attempt;
    op.index = backup_set_index_max(x->in.set, shard);
    op.backup = x->name;
    op.until_ms = x->in.until_ms;
    return op;
}

static enum err shard_close(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct loading *x = user;
    const Pb__OpRestoreResult *answer;
    Pb__OpRestore op = begin_of(x, shard);
    return backup_phases_send(l, &x->phases, shard, &op, &answer, why);
}

/* --- rows --- */

static enum err shard_fill(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct loading *x = user;
    struct load_position *at = &x->phases.shards[shard.v];
    struct backup_restored *totals = &x->out->totals;
    struct backup_upload u = backup_phases_upload(l, &x->phases, shard, why);
    if (at->phase > RESTORING_LOADING) {
        if (x->cfg->progress != NULL && shard.v <= x->in.set->shards) {
            x->cfg->progress(x->cfg->ctx, x->bytes[shard.v]);
        }
        return OK;
    }
    if (at->offset == 0) {
        TRY(backup_phases_await(l, shard, &x->phases, why));
    }
    if (shard.v == directory.v) {
        TRY(backup_upload_shard(&u, &x->phases.directory));
    } else {
        TRY(backup_upload_files(&u, &x->in));
    }
    (void)__atomic_add_fetch(&totals->rows, u.rows, __ATOMIC_RELAXED);
    (void)__atomic_add_fetch(&totals->entries, u.entries, __ATOMIC_RELAXED);
    (void)__atomic_add_fetch(&totals->bytes, u.bytes, __ATOMIC_RELAXED);
    (void)__atomic_add_fetch(&totals->broken, u.broken, __ATOMIC_RELAXED);
    return OK;
}

/* --- the cluster --- */

static enum err other_explain(const Pb__OpRestoreResult *running, struct buf *why)
{
    TRY(buf_printf(why, "the cluster is being restored from another backup, or to another time"));
    if (running->until_ms != BACKUP_NOW) {
        TRY(buf_printf(why, " (--until @%llu.%03llu)", (unsigned long long)running->until_ms / 1000,
                       (unsigned long long)running->until_ms % 1000));
    }
    return EXPLAIN(why, ERR_EXISTS,
                   ". Repeat the command that started that restore, or discard its progress with --afresh");
}

/* Apply decides the same once more, since another run may come between. */
static enum err cluster_admit(const struct backup_connection *l, struct loading *x, bool afresh, struct buf *why)
{
    const Pb__OpRestore status = PB__OP_RESTORE__INIT;
    const Pb__OpRestoreResult *now;
    TRY(backup_step_send(l, directory, &status, &now, why));
    bool closed = now->phase != RESTORING_NONE && now->phase != RESTORING_OPEN;
    if (now->failover.len > 0) {
        return EXPLAIN(why, ERR_NONEMPTY,
                       "cannot restore into this cluster, because it is or was a standby site, or has been replaced by "
                       "a standby site; restore into a new cluster");
    }
    if (now->phase != RESTORING_NONE && now->backup == x->name) {
        return OK;
    }
    if (closed && !afresh) {
        return other_explain(now, why);
    }
    if (!closed && !now->empty) {
        return EXPLAIN(why, ERR_NONEMPTY, "the running cluster is not empty: it has a domain, or has had users");
    }
    if (x->cfg->admit == NULL) {
        return OK;
    }
    return x->cfg->admit(x->cfg->ctx, x->bytes, why);
}

static enum err directory_close(const struct backup_connection *l, struct loading *x, bool afresh, struct buf *why)
{
    const Pb__OpRestoreResult *answer;
    Pb__OpRestore op = begin_of(x, directory);
    op.afresh = afresh;
    TRY(backup_phases_send(l, &x->phases, directory, &op, &answer, why));
    x->phases.attempt = answer->attempt;
    return OK;
}

/* The directory is asked again after the number of shards: a run that is late must not close a shard which the
 * restored cluster has added since. */
static enum err shards_count(const struct backup_connection *l, struct loading *x, struct buf *why)
{
    bool sends = x->phases.shards[0].phase <= RESTORING_LOADING;
    if (sends && x->cfg->prepare != NULL) {
        TRY(x->cfg->prepare(x->cfg->ctx, x->bytes, why));
    }
    TRY(l->shards(l, &x->out->shards));
    if (x->out->shards < x->in.set->shards || x->out->shards > SHARDS_MAX) {
        return EXPLAIN(why, ERR_INVAL, "the cluster has %u shards, and the backup needs %u", x->out->shards,
                       x->in.set->shards);
    }
    return directory_close(l, x, false, why);
}

/* The directory is closed first and opened last, and gets its rows when the other shards are settled. All shards are
 * closed before one gets a row, and none is opened before all replicas are whole. */
static enum err cluster_restore(const struct backup_connection *l, struct loading *x, struct buf *why)
{
    const uint32_t n = x->out->shards;
    TRY(l->each(l, 1, n, shard_close, x, why));
    TRY(l->each(l, 0, n, backup_phases_wipe, &x->phases, why));
    backup_leaders_get(l, n, x->phases.leaders);
    TRY(l->each(l, 1, n, shard_fill, x, why));
    if (x->phases.shards[0].phase <= RESTORING_LOADING) {
        x->out->totals.lost = 0;
        TRY(backup_settle(l, x->phases.attempt, x->in.set->shards, &x->phases.directory, &x->out->totals, why));
    }
    TRY(shard_fill(l, directory, x, why));
    if (x->cfg->uids_choose != NULL) {
        TRY(x->cfg->uids_choose(x->cfg->ctx, &x->phases.store.uids));
    }
    TRY(l->each(l, 0, n, backup_phases_ahead, &x->phases, why));
    TRY(l->each(l, 0, n, backup_phases_await, &x->phases, why));
    return backup_phases_open(l, &x->phases, why);
}

static enum err run_once(const struct backup_connection *l, struct loading *x, bool afresh, struct buf *why)
{
    TRY(cluster_admit(l, x, afresh, why));
    TRY(directory_close(l, x, afresh, why));
    if (x->phases.shards[0].phase != RESTORING_OPEN) {
        TRY(shards_count(l, x, why));
    }
    x->out->before = x->phases.shards[0].phase == RESTORING_OPEN;
    if (x->out->before) {
        return OK;
    }
    return cluster_restore(l, x, why);
}

enum err backup_load(const struct backup_connection *l, const struct backup_load_config *cfg, struct backup_loaded *out,
                     struct buf *why)
{
    SCOPED(loading_fini) struct loading x = {.cfg = cfg, .out = out};
    *out = (struct backup_loaded){.totals = {.queue_stopped = true}};
    TRY(backup_open(&x, why));
    enum err e = run_once(l, &x, cfg->afresh, why);
    for (int runs = 1; e == ERR_STALE && runs < RUNS_MAX; runs++) { /* another run has gone further */
        buf_reset(why);
        e = run_once(l, &x, false, why);
    }
    return e;
}
