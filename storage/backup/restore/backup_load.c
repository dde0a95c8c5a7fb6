#include "storage/backup/restore/backup_load.h"

#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/read.pb-c.h"
#include "storage/backup/restore/backup_cuts.h"
#include "storage/backup/restore/backup_settle.h"
#include "storage/backup/restore/backup_upload.h"
#include "storage/kv/kv_mem.h"

#define RUNS_MAX 3
/* In pauses of the connection. */
#define SETTLE_PAUSES_MAX 120
#define PROGRESS_PAUSES 120
#define CATCH_UP_PAUSES_MAX (4 * 3600 * 24)

/* Where a shard stood at its last answer. */
struct load_position {
    uint32_t phase;
    uint64_t offset;
    uint64_t applied;
    uint64_t queued;
};

struct loading {
    const struct backup_load_config *cfg;
    struct backup_loaded *out;
    struct backup_input in;
    uint64_t *cuts;
    uint64_t *bytes; /* by shard of the backup */
    uint64_t name;   /* of the backup and the time */
    uint64_t attempt;
    struct load_position *shards; /* of the cluster; only a shard's own step writes to its element */
    struct backup_restore_config store;
    struct backup_restored restored;
    struct backup_shard directory;
};

static const struct shard_id directory = {0};

static void loading_fini(struct loading *x)
{
    backup_shard_fini(&x->directory);
    if (x->store.kv != NULL) {
        kv_close(x->store.kv);
    }
    mem_free(x->cuts);
    mem_free(x->bytes);
    mem_free(x->shards);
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
    x->shards = mem_calloc(SHARDS_MAX + 1, sizeof(*x->shards));
    if (x->bytes == NULL || x->shards == NULL) {
        return ERR_NOMEM;
    }
    TRY(backup_cuts_find(&x->in, &x->cuts, why));
    x->in.cuts = x->cuts;
    for (struct shard_id shard = {0}; shard.v <= cfg->set->shards; shard.v++) {
        TRY(shard_measure(x, shard, why));
    }
    x->store = (struct backup_restore_config){.set = cfg->set,
                                              .dir = cfg->dir,
                                              .node = {1},
                                              .until_ms = cfg->until_ms,
                                              .dedupe_ms = cfg->dedupe_ms,
                                              .cuts = x->cuts};
    TRY(kv_mem_new(&x->store.kv));
    x->directory = (struct backup_shard){.cfg = &x->store, .shard = directory, .out = &x->restored, .why = why};
    return backup_shard_fill(&x->directory);
}

/* --- steps of a shard --- */

static enum err step_send(const struct backup_connection *l, struct loading *x, struct shard_id shard,
                          Pb__OpRestore *op, const Pb__OpRestoreResult **out, struct buf *why)
{
    TRY(backup_step_send(l, shard, op, out, why));
    x->shards[shard.v] = (struct load_position){
        .phase = (*out)->phase, .offset = (*out)->offset, .applied = (*out)->applied, .queued = (*out)->queued};
    return OK;
}

/* Repeats a step until the shard is beyond the phase. */
static enum err phase_end(const struct backup_connection *l, struct loading *x, struct shard_id shard,
                          Pb__OpRestore__Step step, enum restoring_phase phase, struct buf *why)
{
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    op.step = step;
    op.attempt = x->attempt;
    op.shards = x->out->shards;
    op.first_shards = u32_min(x->restored.first_shards, op.shards);
    while (x->shards[shard.v].phase <= phase) {
        const Pb__OpRestoreResult *answer;
        TRY(step_send(l, x, shard, &op, &answer, why));
        op.index = answer->index;
    }
    return OK;
}

static Pb__OpRestore begin_of(const struct loading *x, struct shard_id shard)
{
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    op.step = PB__OP_RESTORE__STEP__BEGIN;
    op.attempt = shard.v == directory.v ? 0 : x->attempt;
    op.index = backup_set_index_max(x->in.set, shard);
    op.backup = x->name;
    op.until_ms = x->in.until_ms;
    return op;
}

static enum err shard_close(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    const Pb__OpRestoreResult *answer;
    Pb__OpRestore op = begin_of(user, shard);
    return step_send(l, user, shard, &op, &answer, why);
}

static enum err shard_wipe(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    return phase_end(l, user, shard, PB__OP_RESTORE__STEP__WIPE, RESTORING_WIPING, why);
}

static enum err shard_ahead(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    return phase_end(l, user, shard, PB__OP_RESTORE__STEP__AHEAD, RESTORING_LOADED, why);
}

static enum err shard_reopen(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    return phase_end(l, user, shard, PB__OP_RESTORE__STEP__OPEN, RESTORING_READY, why);
}

/* --- replicas --- */

/* A node that is up and lacks the entry; 0: none does. A node that is down catches up when it is back, as ever. */
static uint64_t node_behind(const Pb__ReadShardResult *group, uint64_t index, bool *out_any_down)
{
    uint64_t node = group->log_last < index ? group->leader : 0;
    *out_any_down = false;
    for (size_t i = 0; i < group->n_servers; i++) {
        const Pb__ShardServer *s = group->servers[i];
        *out_any_down = *out_any_down || s->down;
        if (!s->down && s->behind + index > group->log_last) {
            node = s->node;
        }
    }
    return node;
}

/* Waits until the replicas have the shard's last step, and for a while until they have their votes back. */
static enum err shard_await(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    const struct loading *x = user;
    Pb__ReadShard req = PB__READ_SHARD__INIT;
    req.shard = shard.v;
    for (unsigned pauses = 1; pauses < CATCH_UP_PAUSES_MAX; pauses++) {
        ProtobufCMessage *reply = NULL;
        bool any_down;
        enum err e = l->call(l, shard, METHOD_SHARD, &req.base, &reply, NULL);
        if (e != OK) {
            return EXPLAIN(why, e, "shard %u: its group: %s", shard.v, err_text(e));
        }
        const Pb__ReadShardResult *group = (const Pb__ReadShardResult *)(const void *)reply;
        const struct node_id behind = {node_behind(group, x->shards[shard.v].applied, &any_down)};
        if (behind.v == 0 && (group->settled || any_down || pauses > SETTLE_PAUSES_MAX)) {
            return OK;
        }
        if (behind.v != 0 && pauses % PROGRESS_PAUSES == 0 && x->cfg->waits != NULL) {
            x->cfg->waits(x->cfg->ctx, shard, behind);
        }
        l->pause(l);
    }
    return EXPLAIN(why, ERR_TIMEOUT, "shard %u: its replicas have not caught up within a day", shard.v);
}

/* --- rows --- */

static enum err shard_fill(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct loading *x = user;
    struct load_position *at = &x->shards[shard.v];
    struct backup_restored *totals = &x->out->totals;
    struct backup_upload u = {
        .cfg = x->cfg, .connection = l, .shard = shard, .attempt = x->attempt, .taken = at->offset, .why = why};
    if (at->phase > RESTORING_LOADING) {
        if (x->cfg->progress != NULL && shard.v <= x->in.set->shards) {
            x->cfg->progress(x->cfg->ctx, x->bytes[shard.v]);
        }
        return OK;
    }
    if (at->offset == 0) {
        TRY(shard_await(l, shard, x, why));
    }
    if (shard.v == directory.v) {
        TRY(backup_upload_shard(&u, &x->directory));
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
    return EXPLAIN(why, ERR_EXISTS, ". Repeat that command, or throw its work away with --afresh");
}

/* Apply decides the same once more, since another run may come between. */
static enum err cluster_admit(const struct backup_connection *l, struct loading *x, bool afresh, struct buf *why)
{
    const Pb__OpRestore status = PB__OP_RESTORE__INIT;
    const Pb__OpRestoreResult *now;
    TRY(backup_step_send(l, directory, &status, &now, why));
    bool closed = now->phase != RESTORING_NONE && now->phase != RESTORING_OPEN;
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
    TRY(step_send(l, x, directory, &op, &answer, why));
    x->attempt = answer->attempt;
    return OK;
}

/* The directory is asked again after the number of shards: a run that is late must not close a shard which the
 * restored cluster has added since. */
static enum err shards_count(const struct backup_connection *l, struct loading *x, struct buf *why)
{
    bool sends = x->shards[0].phase <= RESTORING_LOADING;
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
    TRY(l->each(l, 0, n, shard_wipe, x, why));
    TRY(l->each(l, 1, n, shard_fill, x, why));
    if (x->shards[0].phase <= RESTORING_LOADING) {
        x->out->totals.lost = 0;
        TRY(backup_settle(l, x->attempt, x->in.set->shards, &x->directory, &x->out->totals, why));
    }
    TRY(shard_fill(l, directory, x, why));
    TRY(l->each(l, 0, n, shard_ahead, x, why));
    TRY(l->each(l, 0, n, shard_await, x, why));
    TRY(l->each(l, 1, n, shard_reopen, x, why));
    for (uint32_t i = 1; i <= n; i++) {
        x->out->totals.queued += x->shards[i].queued;
    }
    return shard_reopen(l, directory, x, why);
}

static enum err run_once(const struct backup_connection *l, struct loading *x, bool afresh, struct buf *why)
{
    TRY(cluster_admit(l, x, afresh, why));
    TRY(directory_close(l, x, afresh, why));
    if (x->shards[0].phase != RESTORING_OPEN) {
        TRY(shards_count(l, x, why));
    }
    x->out->before = x->shards[0].phase == RESTORING_OPEN;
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
