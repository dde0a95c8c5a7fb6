#include "storage/backup/failover/promote.h"

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/apply/restoring_settle.h"
#include "storage/backup/failover/follow.h"
#include "storage/backup/failover/staged.h"
#include "storage/directory/counts.h"
#include "storage/mailbox/pb.h"

#define RANGE_ACCOUNTS ((uint64_t)1 << 24) /* ids that a range skips */

struct promoting {
    const struct backup_connection *connection;
    const struct promote_config *cfg;
    struct backup_phases *phases;
    struct failover_status directory;
    struct buf *why;
};

static const struct shard_id promote_directory = {0};
static const struct backup_load_config no_backup = {.until_ms = BACKUP_NOW};

/* --- the last pass --- */

static enum err shard_stop(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    const struct promoting *x = user;
    struct failover_step step = follow_step_of(&x->directory.row);
    struct failover_status at;
    step.failover.urgent = true;
    TRY(failover_step_send(l, x->phases, shard, &step, &at, why));
    if (at.full == 0 || at.index != 0) {
        return OK;
    }
    TRY(backup_phases_wipe(l, shard, x->phases, why));
    struct backup_upload u = backup_phases_upload(l, x->phases, shard, why);
    const enum err e = staged_load(&u, at.full);
    if (e == ERR_NOTFOUND) {
        return EXPLAIN(why, ERR_HERE(ERR_CORRUPT),
                       "shard %u of the standby site has loaded only part of its full backup, and no running node has "
                       "the rest",
                       shard.v);
    }
    return e;
}

enum err promote_stop_pass(const struct backup_connection *l, struct buf *why)
{
    struct backup_loaded loaded = {.shards = 0};
    SCOPED(backup_phases_fini) struct backup_phases phases = {.cfg = NULL};
    struct promoting x = {.phases = &phases};
    TRY(backup_phases_init(&phases, &no_backup, &loaded, why));
    TRY(l->shards(l, &loaded.shards));
    TRY(failover_status_get(l, promote_directory, &x.directory, why));
    phases.attempt = x.directory.attempt + 1;
    TRY(shard_stop(l, promote_directory, &x, why));
    return l->each(l, 1, loaded.shards, shard_stop, &x, why);
}

/* --- account shards --- */

static struct failover_step promote_step_of(const struct promoting *x, uint32_t ranges)
{
    struct failover_step step = failover_step_of(PB__OP_RESTORE__STEP__PROMOTE);
    step.failover.ranges = ranges;
    step.failover.drill = x->cfg->drill;
    step.failover.as_is = x->cfg->as_is;
    return step;
}

static enum err shard_promote(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    const struct promoting *x = user;
    struct failover_step step = promote_step_of(x, x->directory.row.ranges);
    struct failover_status at;
    TRY(shard_stop(l, shard, user, why));
    TRY(backup_phases_wipe(l, shard, x->phases, why));
    return failover_step_send(l, x->phases, shard, &step, &at, why);
}

struct inheriting {
    const struct backup_connection *connection;
    struct backup_phases *phases;
    struct shard_id shard;
    struct buf *why;
};

static enum err digests_store(void *ctx, struct slice digests)
{
    const struct inheriting *x = ctx;
    struct failover_step step = failover_step_of(PB__OP_RESTORE__STEP__INHERIT);
    struct failover_status at;
    for (size_t from = 0; from < digests.n; from += step.op.data.len) {
        step.op.data = pb_bytes(slice_sub(digests, from, from + RESTORING_PAGE_ITEMS * sizeof(struct u128)));
        TRY(failover_step_send(x->connection, x->phases, x->shard, &step, &at, x->why));
    }
    return OK;
}

/* Both sites deliver the handoffs that wait now, so their messages are never late mail. */
static enum err shard_inherit(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct inheriting x = {.connection = l, .phases = user, .shard = shard, .why = why};
    const struct failover_read read = {
        .what = PB__READ_FAILOVER__WHAT__HANDOFFS, .item_bytes = sizeof(struct u128), .take = digests_store, .ctx = &x};
    return failover_read(l, shard, &read, why);
}

/* --- the directory --- */

static enum err shadow_read(void *ctx, const struct backup_visitor *v)
{
    const struct promoting *x = ctx;
    const struct failover_read read = {
        .what = PB__READ_FAILOVER__WHAT__DIRECTORY, .item_bytes = 1, .take = v->rows, .ctx = v->ctx};
    TRY(failover_read(x->connection, promote_directory, &read, x->why));
    return v->full_end(v->ctx, 1, 1);
}

/* So no account of one site ever has the id of another account at another site. */
static enum err account_ids_skip(struct backup_shard *shadow, uint32_t ranges)
{
    struct dir_counts counts;
    struct store s;
    TRY(backup_shard_store(shadow, &s));
    TRY(dir_counts_get(&s, shadow->out->level, &counts));
    counts.next_account += ranges * RANGE_ACCOUNTS;
    return dir_counts_put(&s, &counts);
}

static enum err directory_fill(struct promoting *x)
{
    const struct backup_connection *l = x->connection;
    struct backup_phases *p = x->phases;
    p->store.shards = u32_min(x->directory.row.shards, p->out->shards);
    TRY(backup_shard_fill_by(&p->directory, shadow_read, x));
    TRY(backup_settle(l, p->attempt, p->store.shards, &p->directory, &p->out->totals, x->why));
    TRY(l->each(l, 1, p->store.shards, shard_inherit, p, x->why));
    TRY(account_ids_skip(&p->directory, x->directory.row.ranges));
    struct backup_upload u = backup_phases_upload(l, p, promote_directory, x->why);
    return backup_upload_shard(&u, &p->directory);
}

/* The shards are counted before the directory is asked, so a run that is late closes none that was added since. */
static enum err directory_promote(struct promoting *x)
{
    const struct backup_connection *l = x->connection;
    struct failover_step step = promote_step_of(x, x->cfg->ranges);
    TRY(failover_status_get(l, promote_directory, &x->directory, x->why));
    x->phases->attempt = x->directory.attempt;
    TRY(failover_step_send(l, x->phases, promote_directory, &step, &x->directory, x->why));
    x->phases->attempt = x->directory.attempt;
    TRY(l->shards(l, &x->phases->out->shards));
    return failover_step_send(l, x->phases, promote_directory, &step, &x->directory, x->why);
}

/* Unlike a restore, it does not wait for replicas that are behind: one may be in the middle of its copy. */
enum err promote_run(const struct backup_connection *l, const struct promote_config *cfg, struct backup_loaded *out,
                     struct buf *why)
{
    SCOPED(backup_phases_fini) struct backup_phases phases = {.cfg = NULL};
    struct promoting x = {.connection = l, .cfg = cfg, .phases = &phases, .why = why};
    *out = (struct backup_loaded){.before = false};
    TRY(backup_phases_init(&phases, &no_backup, out, why));
    TRY(directory_promote(&x));
    out->before = x.directory.phase == RESTORING_OPEN;
    if (out->before) {
        return OK;
    }
    TRY(l->each(l, 1, out->shards, shard_promote, &x, why));
    if (x.directory.phase == RESTORING_LOADING) {
        TRY(directory_fill(&x));
    }
    TRY(l->each(l, 0, out->shards, backup_phases_ahead, &phases, why));
    TRY(backup_phases_open(l, &phases, why));
    staged_drop(l, out->shards);
    return OK;
}
