/* OpRestore: a step of a restore into this shard (apply/restoring.h). A step that was taken before does nothing, and
 * every answer says where the shard stands. ERR_STALE (another attempt; a step of settling after its time), ERR_INVAL
 * (a step before its time, bad data), ERR_LOCKED (the log has not skipped yet), ERR_NONEMPTY, ERR_EXISTS, ERR_PERM (the
 * shard has a part in a failover). */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/offline/load.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/apply/directory/growth_op.h"
#include "storage/apply/failover/failover_steps.h"
#include "storage/apply/restoring_load.h"
#include "storage/apply/restoring_settle.h"
#include "storage/directory/cluster.h"
#include "storage/directory/counts.h"
#include "storage/mailbox/account_next.h"
#include "storage/mailbox/ahead.h"
#include "storage/queue/hold.h"
#include "storage/queue/queue_totals.h"

#define AHEAD_ACCOUNTS 50
#define FIELD_FAILOVER 12
#define FIELD_UIDS 13

struct restore_plan {
    struct restoring_row row;
    struct failover_row failover;
    bool empty;           /* STATUS, BEGIN, FOLLOW */
    bool due;             /* the step has something to do */
    struct slice entries; /* ENTRIES */
};

static struct failover_work failover_of(struct op_context *ox, const Pb__OpRestore *req, struct restore_plan *p)
{
    return (struct failover_work){.ox = ox, .req = req, .restoring = &p->row, .row = &p->failover, .empty = p->empty};
}

static enum err plan_rows_get(const struct op_context *ox, struct restore_plan *p)
{
    if (ox->replays) {
        TRY(restoring_replayed_get(&ox->store, &p->row));
        return failover_replayed_get(&ox->store, &p->failover);
    }
    TRY(restoring_get(&ox->store, &p->row));
    return failover_get(&ox->store, &p->failover);
}

static enum err plan_rows_put(const struct op_context *ox, const struct restore_plan *p)
{
    if (ox->replays && p->row.phase == RESTORING_OPEN) {
        return restoring_replayed_drop(&ox->store);
    }
    if (ox->replays) {
        TRY(restoring_replayed_put(&ox->store, &p->row));
        return failover_replayed_put(&ox->store, &p->failover);
    }
    TRY(restoring_put(&ox->store, &p->row));
    if (p->failover.state == FAILOVER_NONE) {
        return OK;
    }
    return failover_put(&ox->store, &p->failover);
}

/* --- prepare --- */

/* The directory has no domain and has never named an account. Another shard has no account. */
static enum err empty_check(struct op_context *ox, bool *out)
{
    struct dir_counts counts;
    struct account_row row;
    struct account_id a;
    if (ox->head.shard.v != 0) {
        enum err e = account_next(&ox->store, 1, &a, &row);
        *out = e == ERR_NOTFOUND;
        return store_optional(e);
    }
    TRY(dir_counts_get(&ox->store, ox->head.level, &counts));
    TRY(dir_domains_empty(&ox->store, out));
    *out = *out && counts.next_account == 1;
    return OK;
}

static enum err begin_directory_check(const Pb__OpRestore *req, struct restore_plan *p)
{
    if (p->row.phase != RESTORING_NONE && p->row.backup == req->backup) {
        return OK;
    }
    if (restoring_is_closed(&p->row) && !req->afresh) {
        return ERR_EXISTS;
    }
    if (!restoring_is_closed(&p->row) && !p->empty) {
        return ERR_NONEMPTY;
    }
    p->row.attempt++;
    p->due = true;
    return OK;
}

/* The directory gives out a further attempt only while it is closed or empty. So a shard that an earlier attempt has
 * filled, or even opened, has not served since. */
static enum err begin_check(struct op_context *ox, const Pb__OpRestore *req, struct restore_plan *p)
{
    if (req->index > REPL_NUMBER_MAX / 2 || (ox->head.shard.v == 0) != (req->attempt == 0)) {
        return ERR_INVAL;
    }
    TRY(empty_check(ox, &p->empty));
    if (ox->head.shard.v == 0) {
        return begin_directory_check(req, p);
    }
    if (req->attempt < p->row.attempt) {
        return ERR_STALE;
    }
    if (p->row.phase == RESTORING_NONE && !p->empty) {
        return ERR_NONEMPTY;
    }
    p->due = req->attempt > p->row.attempt;
    p->row.attempt = req->attempt;
    return OK;
}

static uint64_t input_bytes(const Pb__OpRestore *req)
{
    return req->step == PB__OP_RESTORE__STEP__FULL_END ? 1 : req->data.len;
}

static enum err valid_if(bool valid)
{
    if (!valid) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err input_check(struct op_context *ox, const Pb__OpRestore *req, struct restore_plan *p)
{
    if (req->offset < p->row.offset && input_bytes(req) <= p->row.offset - req->offset) {
        p->due = false;
        return OK;
    }
    bool based = p->row.index != 0;
    if (req->offset != p->row.offset || input_bytes(req) == 0 ||
        based != (req->step == PB__OP_RESTORE__STEP__ENTRIES)) {
        return ERR_INVAL;
    }
    if (req->step == PB__OP_RESTORE__STEP__ROWS) {
        return restoring_rows_check(&p->row, pb_slice(req->data));
    }
    if (req->step == PB__OP_RESTORE__STEP__FULL_END) {
        return valid_if(req->index != 0 && req->index <= p->row.floor);
    }
    if (ox->head.shard.v == 0 && p->failover.state != FAILOVER_STANDBY_SITE) {
        return ERR_INVAL; /* it has no shadow directory */
    }
    return restoring_entries_check(ox, &p->row, pb_slice(req->data), &p->entries);
}

/* The phase in which a step is taken; RESTORING_NONE: there is no such step. */
static enum restoring_phase phase_of(const Pb__OpRestore *req)
{
    if (req->step >= PB__OP_RESTORE__STEP__ROWS && req->step <= PB__OP_RESTORE__STEP__LOADED) {
        return RESTORING_LOADING;
    }
    if (req->step == PB__OP_RESTORE__STEP__AHEAD || restoring_settle_is_valid(req)) {
        return RESTORING_LOADED;
    }
    if (req->step == PB__OP_RESTORE__STEP__WIPE) {
        return RESTORING_WIPING;
    }
    if (req->step == PB__OP_RESTORE__STEP__OPEN) {
        return RESTORING_READY;
    }
    return RESTORING_NONE;
}

static enum err step_check(struct op_context *ox, const Pb__OpRestore *req, struct restore_plan *p)
{
    const enum restoring_phase phase = phase_of(req);
    if (req->attempt != p->row.attempt) {
        return ERR_STALE;
    }
    if (phase == RESTORING_NONE || p->row.phase < phase) {
        return ERR_INVAL;
    }
    p->due = p->row.phase == phase;
    if (!p->due && restoring_settle_is_valid(req)) {
        return ERR_STALE;
    }
    if (!p->due) {
        return OK;
    }
    if (phase == RESTORING_WIPING && !ox->precheck && ox->pos.index <= p->row.floor) {
        return ERR_LOCKED;
    }
    if (req->step == PB__OP_RESTORE__STEP__LOADED) {
        return valid_if(req->offset == p->row.offset && p->failover.state != FAILOVER_STANDBY_SITE);
    }
    if (req->first_shards > req->shards || req->shards > SHARDS_MAX) {
        return ERR_INVAL;
    }
    if (phase == RESTORING_LOADING) {
        return input_check(ox, req, p);
    }
    return OK;
}

static enum err restore_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpRestore *req = request;
    struct restore_plan *p = plan;
    ox->unrecorded = true; /* no record is needed: the row accepts each step only once */
    if (ox->head.level < LEVEL_RESTORE || ox->head.account.v != 0) {
        return ERR_INVAL;
    }
    TRY(plan_rows_get(ox, p));
    if (p->failover.state == FAILOVER_NONE &&
        (req->step == PB__OP_RESTORE__STEP__STATUS || req->step == PB__OP_RESTORE__STEP__FOLLOW)) {
        TRY(empty_check(ox, &p->empty));
    }
    if (req->step == PB__OP_RESTORE__STEP__STATUS) {
        return OK;
    }
    if (req->step >= PB__OP_RESTORE__STEP__FOLLOW && ox->head.level >= LEVEL_FAILOVER) {
        const struct failover_work w = failover_of(ox, req, p);
        return failover_step_check(&w, &p->due);
    }
    if (p->failover.state == FAILOVER_REPLACED ||
        (p->failover.state != FAILOVER_NONE && req->step == PB__OP_RESTORE__STEP__BEGIN)) {
        return ERR_PERM;
    }
    if (req->step == PB__OP_RESTORE__STEP__BEGIN) {
        return begin_check(ox, req, p);
    }
    return step_check(ox, req, p);
}

/* --- commit --- */

/* All nodes hear of it with the cluster's tables. */
static enum err cluster_mark(struct op_context *ox, bool restoring)
{
    struct dir_cluster cluster;
    if (ox->head.shard.v != 0) {
        return OK;
    }
    TRY(dir_cluster_get(&ox->store, ox->arena, &cluster));
    cluster.restoring = restoring;
    return dir_cluster_put(&ox->store, &cluster);
}

/* Rows that frontends find by a hash lie in the shards that the saved cluster began with. */
static enum err first_shards_take(struct op_context *ox, const Pb__OpRestore *req)
{
    struct dir_cluster cluster;
    if (ox->head.shard.v != 0 || req->first_shards == 0) {
        return OK;
    }
    TRY(growth_op_cluster(ox, req->shards, &cluster));
    cluster.first_shards = u32_min(req->first_shards, cluster.shards);
    return dir_cluster_put(&ox->store, &cluster);
}

static enum err restore_begin(struct op_context *ox, const Pb__OpRestore *req, struct restoring_row *row)
{
    restoring_begin(ox, row, req->index);
    row->backup = req->backup;
    row->until_ms = req->until_ms;
    return cluster_mark(ox, true);
}

/* Queued mail may have left since the backup, and a copy made for a test must not write to anybody. */
static enum err queue_stop(struct op_context *ox, const char *reason)
{
    struct op_account *shard;
    struct hold hold;
    if (ox->head.shard.v == 0) {
        return OK;
    }
    TRY(op_account_any(ox, 0, &shard));
    shard->dirty = true; /* it may have no row yet */
    TRY(hold_get_switch(&ox->store, &hold));
    return hold_put(&ox->store, shard->id, hold.on ? hold.since_ms : ox->head.entry_ms, slice_str(reason));
}

/* Each account is also taken into the entry's rows in work, so that the nodes' full-text indexes hear of it. */
static enum err restore_ahead(struct op_context *ox, const Pb__OpRestore *req, struct restoring_row *row)
{
    const struct ahead_skip skip = {ox->head.level >= LEVEL_OWNERSHIP ? req->uids : 0, ox->head.entry_ms};
    for (size_t i = 0; i < AHEAD_ACCOUNTS; i++) {
        struct account_id last = {row->ahead};
        struct op_account *a;
        enum err e = ahead_accounts(&ox->store, 1, skip, &last);
        if (e == ERR_NOTFOUND) {
            row->phase = RESTORING_READY;
            TRY(handoff_fences_drop(&ox->store));
            return queue_stop(ox, "restored from a backup");
        }
        TRY(e);
        TRY(store_optional(op_account_any(ox, last.v, &a)));
        row->ahead = last.v;
    }
    return OK;
}

static enum err promotion_ahead(const struct failover_work *w)
{
    bool done;
    TRY(failover_ahead(w, &done));
    if (!done) {
        return OK;
    }
    w->restoring->phase = RESTORING_READY;
    if (w->row->state == FAILOVER_DRILL) {
        TRY(queue_stop(w->ox, "a drill sends nothing"));
    }
    return handoff_fences_drop(&w->ox->store);
}

static enum err step_take(struct op_context *ox, const Pb__OpRestore *req, struct restore_plan *p, uint64_t *out_index,
                          struct buf *out_data)
{
    struct restoring_row *row = &p->row;
    const struct failover_work w = failover_of(ox, req, p);
    if (req->step >= PB__OP_RESTORE__STEP__FOLLOW) {
        return failover_step_take(&w);
    }
    switch ((int)req->step) {
    case PB__OP_RESTORE__STEP__BEGIN:
        return restore_begin(ox, req, row);
    case PB__OP_RESTORE__STEP__WIPE:
        return restoring_wipe(ox, row, req->index, out_index);
    case PB__OP_RESTORE__STEP__ROWS:
        row->offset += input_bytes(req);
        return restoring_rows_write(ox, pb_slice(req->data));
    case PB__OP_RESTORE__STEP__FULL_END:
        row->offset += input_bytes(req);
        row->index = req->index;
        if (p->failover.state == FAILOVER_STANDBY_SITE) { /* it never gets the step LOADED */
            TRY(load_end(ox->store.t, ox->store.prefix));
        }
        return load_drop_bodies(ox->store.t, ox->store.prefix, row->index + 1, row->floor); /* they come again */
    case PB__OP_RESTORE__STEP__ENTRIES:
        row->offset += input_bytes(req);
        return restoring_entries_apply(ox, row, p->entries, req->dedupe_ms);
    case PB__OP_RESTORE__STEP__LOADED:
        row->phase = RESTORING_LOADED;
        TRY(restoring_replayed_drop(&ox->store));
        return load_end(ox->store.t, ox->store.prefix);
    case PB__OP_RESTORE__STEP__AHEAD:
        if (failover_is_promoted(&p->failover)) {
            return promotion_ahead(&w);
        }
        return restore_ahead(ox, req, row);
    case PB__OP_RESTORE__STEP__OPEN:
        row->phase = RESTORING_OPEN;
        TRY(first_shards_take(ox, req));
        return cluster_mark(ox, false);
    default:
        return restoring_settle(&ox->store, ox->head.shard, req, ox->head.entry_ms, out_data);
    }
}

static enum err restore_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpRestore *req = request;
    struct restore_plan *p = plan;
    struct failover_origin origin;
    Pb__OpRestoreResult answer = PB__OP_RESTORE_RESULT__INIT;
    struct queue_totals queue = {.messages = 0};
    SCOPED_BUF(data, SIZE_MAX / 2);
    if (p->due) {
        ox->changed = true;
        TRY(step_take(ox, req, p, &answer.index, &data));
        TRY(plan_rows_put(ox, p));
    }
    if (p->failover.state == FAILOVER_PROMOTED && req->step == PB__OP_RESTORE__STEP__STATUS) {
        TRY(failover_origin_get(&ox->store, &origin));
        answer.origin = pb_bytes(slice_make(&origin, sizeof(origin)));
    }
    if (p->failover.state != FAILOVER_NONE) {
        answer.failover = pb_bytes(slice_make(&p->failover, sizeof(p->failover)));
        answer.saved_index = p->row.index;
        answer.floor = p->row.floor;
    }
    if (p->row.phase >= RESTORING_READY) {
        TRY(queue_totals_get(&ox->store, &queue));
    }
    answer.phase = p->row.phase;
    answer.attempt = p->row.attempt;
    answer.backup = p->row.backup;
    answer.until_ms = p->row.until_ms;
    answer.offset = p->row.offset;
    answer.data = pb_bytes(buf_slice(&data));
    answer.queued = queue.messages;
    answer.empty = p->empty;
    answer.applied = ox->pos.index;
    return pb_pack(&answer.base, result);
}

static uint8_t restore_level(struct slice request)
{
    if (op_highest_field(request) >= FIELD_UIDS) {
        return LEVEL_OWNERSHIP;
    }
    if (op_highest_field(request) >= FIELD_FAILOVER) {
        return LEVEL_FAILOVER;
    }
    return LEVEL_RESTORE;
}

STORAGE_OP(restore) = {
    .method = METHOD_RESTORE,
    .grows = true,
    .level_of = restore_level,
    .plan_bytes = sizeof(struct restore_plan),
    .prepare = restore_prepare,
    .commit = restore_commit,
};
