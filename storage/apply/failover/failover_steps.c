#include "storage/apply/failover/failover_steps.h"

#include "storage/apply/restoring_load.h"
#include "storage/apply/restoring_settle.h"
#include "storage/directory/cluster.h"
#include "storage/mailbox/ahead.h"
#include "storage/mailbox/cut.h"

#define URGENT_MS 600000

static bool is_directory(const struct failover_work *w)
{
    return w->ox->head.shard.v == 0;
}

static enum err pass_check(const struct failover_work *w, bool *out_due)
{
    *out_due = true;
    if (w->row->state != FAILOVER_STANDBY_SITE || w->req->attempt != w->restoring->attempt) {
        return ERR_STALE;
    }
    return OK;
}

/* The next input begins with a whole entry, or with the first row. */
static enum err input_restart(const struct failover_work *w)
{
    struct key carry;
    w->restoring->offset = 0;
    restoring_carry_key(&carry, &w->ox->store);
    return store_del_long(&w->ox->store, &carry);
}

/* --- FOLLOW --- */

static bool follows_another(const struct failover_work *w)
{
    return memcmp(w->row->cluster.b, w->req->failover->cluster.data, sizeof(w->row->cluster.b)) != 0;
}

static enum err first_pass_check(const struct failover_work *w)
{
    if (restoring_is_closed(w->restoring)) {
        return ERR_EXISTS;
    }
    if (w->restoring->phase != RESTORING_NONE || !w->empty) {
        return ERR_NONEMPTY;
    }
    return OK;
}

static enum err follow_check(const struct failover_work *w, bool *out_due)
{
    const Pb__FailoverStep *step = w->req->failover;
    if (step->cluster.len != sizeof(w->row->cluster.b) || w->req->attempt == 0) {
        return ERR_INVAL;
    }
    *out_due = w->req->attempt != w->restoring->attempt;
    if (w->row->state == FAILOVER_NONE) {
        return first_pass_check(w);
    }
    if (!*out_due && step->owner == w->row->owner) {
        return OK;
    }
    if (w->row->state != FAILOVER_STANDBY_SITE || w->req->attempt <= w->restoring->attempt ||
        (!step->urgent && w->ox->head.entry_ms < w->row->urgent_until_ms)) {
        return ERR_STALE;
    }
    if (is_directory(w) && follows_another(w) && !w->req->afresh) {
        return ERR_EXISTS;
    }
    return OK;
}

/* Rows of a full backup go on where an earlier pass has ended. */
static enum err follow_take(const struct failover_work *w)
{
    const Pb__FailoverStep *step = w->req->failover;
    w->restoring->attempt = w->req->attempt;
    if (w->row->state == FAILOVER_NONE || follows_another(w)) {
        restoring_begin(w->ox, w->restoring, w->req->index);
        *w->row = (struct failover_row){.version = ROW_VERSION, .state = FAILOVER_STANDBY_SITE};
        memcpy(w->row->cluster.b, step->cluster.data, step->cluster.len);
    }
    w->row->owner = step->owner;
    w->row->shards = w->req->shards;
    if (!step->urgent && !is_directory(w) && w->ox->head.level >= LEVEL_ROLLING_BACKUPS) {
        w->row->reach_ms = step->reach_ms;
    }
    if (step->urgent && is_directory(w)) {
        w->row->urgent_until_ms = w->ox->head.entry_ms + URGENT_MS;
    }
    if (w->restoring->index == 0) {
        return OK;
    }
    return input_restart(w);
}

/* --- within a pass --- */

static enum err reload_check(const struct failover_work *w, bool *out_due)
{
    TRY(pass_check(w, out_due));
    *out_due = w->row->reloaded != w->req->attempt;
    return OK;
}

static enum err reload_take(const struct failover_work *w)
{
    restoring_begin(w->ox, w->restoring, w->req->index);
    w->restoring->backup = w->req->backup;
    w->row->reloaded = w->req->attempt;
    return OK;
}

static enum err rebase_take(const struct failover_work *w)
{
    w->restoring->backup = w->req->backup;
    return OK;
}

static enum err origin_record(const struct failover_work *w, struct failover_origin origin)
{
    if (w->ox->head.level < LEVEL_ROLLING_BACKUPS) {
        return OK;
    }
    return failover_origin_put(&w->ox->store, origin);
}

static enum err followed_take(const struct failover_work *w)
{
    const Pb__FailoverStep *step = w->req->failover;
    struct failover_origin origin = {.chain_s = step->chain_s};
    memcpy(origin.manifest, step->manifest, strnlen(step->manifest, sizeof(origin.manifest) - 1));
    w->row->complete = w->req->attempt;
    w->row->reach_ms = step->reach_ms;
    return origin_record(w, origin);
}

/* --- the promotion --- */

static uint32_t promoted_state(const struct failover_work *w)
{
    if (w->req->failover->drill) {
        return FAILOVER_DRILL;
    }
    return FAILOVER_PROMOTED;
}

static enum err promote_check(const struct failover_work *w, bool *out_due)
{
    const Pb__FailoverStep *step = w->req->failover;
    *out_due = w->row->state != promoted_state(w);
    if (!*out_due) {
        return OK;
    }
    if (!is_directory(w) || w->row->state != FAILOVER_STANDBY_SITE || step->as_is) {
        TRY(pass_check(w, out_due));
    } else if (w->row->complete != w->restoring->attempt) {
        return ERR_LOCKED;
    }
    const bool is_half_loaded = w->restoring->backup != 0 && w->restoring->index == 0;
    if (step->ranges == 0 || step->ranges > AHEAD_RANGES_MAX || w->restoring->phase != RESTORING_LOADING ||
        is_half_loaded) {
        return ERR_INVAL;
    }
    return OK;
}

/* The directory now takes its own rows, as in any restore. */
static enum err promote_take(const struct failover_work *w)
{
    w->row->state = promoted_state(w);
    w->row->ranges = w->req->failover->ranges;
    TRY(input_restart(w));
    if (is_directory(w)) {
        w->restoring->attempt++;
        w->restoring->index = 0;
        return OK;
    }
    w->restoring->phase = RESTORING_LOADED;
    TRY(restoring_replayed_drop(&w->ox->store));
    return origin_record(w, (struct failover_origin){
                                .index = w->ox->pos.index, .term = w->ox->pos.term, .entry_ms = w->ox->head.entry_ms});
}

static enum err join_check(const struct failover_work *w, bool *out_due)
{
    const Pb__FailoverStep *step = w->req->failover;
    *out_due = true;
    if (!w->ox->replays || is_directory(w) || step->cluster.len != sizeof(w->row->cluster.b) || step->ranges == 0 ||
        step->ranges > AHEAD_RANGES_MAX) {
        return ERR_INVAL;
    }
    return OK;
}

/* Creates the rows that PROMOTE left in the promoted shard, as far as the remaining steps read them. */
static enum err join_take(const struct failover_work *w)
{
    const Pb__FailoverStep *step = w->req->failover;
    *w->restoring = (struct restoring_row){
        .version = ROW_VERSION, .phase = RESTORING_LOADED, .attempt = w->req->attempt, .index = w->req->index};
    *w->row = (struct failover_row){.version = ROW_VERSION, .state = FAILOVER_PROMOTED, .ranges = step->ranges};
    memcpy(w->row->cluster.b, step->cluster.data, step->cluster.len);
    return OK;
}

static enum err inherit_check(const struct failover_work *w, bool *out_due)
{
    const size_t bytes = w->req->data.len;
    *out_due = w->restoring->phase == RESTORING_LOADED;
    if (!failover_is_promoted(w->row) || bytes % sizeof(struct u128) != 0 ||
        bytes / sizeof(struct u128) > RESTORING_PAGE_ITEMS) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err inherit_take(const struct failover_work *w)
{
    struct u128 digest;
    struct op_account *shard;
    if (w->ox->head.level >= LEVEL_ROLLING_BACKUPS) { /* The digests belong to account 0, which may have no row yet. */
        TRY(op_account_any(w->ox, 0, &shard));
        shard->dirty = true;
    }
    for (size_t at = 0; at < w->req->data.len; at += sizeof(digest)) {
        memcpy(digest.b, w->req->data.data + at, sizeof(digest));
        TRY(cut_inherited_put(&w->ox->store, &digest));
    }
    return OK;
}

/* --- the old site --- */

static enum err replace_check(const struct failover_work *w, bool *out_due)
{
    *out_due = w->row->state != FAILOVER_REPLACED;
    if (*out_due && restoring_is_closed(w->restoring)) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err replace_take(const struct failover_work *w)
{
    w->row->state = FAILOVER_REPLACED;
    w->restoring->phase = RESTORING_READY;
    return OK;
}

/* --- all steps --- */

static const struct {
    enum err (*check)(const struct failover_work *w, bool *out_due);
    enum err (*take)(const struct failover_work *w);
} steps[] = {
    [PB__OP_RESTORE__STEP__FOLLOW] = {follow_check, follow_take},
    [PB__OP_RESTORE__STEP__RELOAD] = {reload_check, reload_take},
    [PB__OP_RESTORE__STEP__REBASE] = {pass_check, rebase_take},
    [PB__OP_RESTORE__STEP__FOLLOWED] = {pass_check, followed_take},
    [PB__OP_RESTORE__STEP__PROMOTE] = {promote_check, promote_take},
    [PB__OP_RESTORE__STEP__INHERIT] = {inherit_check, inherit_take},
    [PB__OP_RESTORE__STEP__REPLACE] = {replace_check, replace_take},
    [PB__OP_RESTORE__STEP__JOIN] = {join_check, join_take},
};

enum err failover_step_check(const struct failover_work *w, bool *out_due)
{
    const size_t step = (size_t)w->req->step;
    if (step >= sizeof(steps) / sizeof(steps[0]) || steps[step].check == NULL || w->req->failover == NULL ||
        w->req->index > FAILOVER_INDEX_MAX || w->req->shards > SHARDS_MAX) {
        return ERR_INVAL;
    }
    if (w->row->state == FAILOVER_REPLACED && step != PB__OP_RESTORE__STEP__REPLACE) {
        return ERR_PERM;
    }
    return steps[step].check(w, out_due);
}

/* All nodes hear of the directory's state with the cluster's tables. */
enum err failover_step_take(const struct failover_work *w)
{
    struct dir_cluster cluster;
    TRY(steps[w->req->step].take(w));
    if (!is_directory(w)) {
        return OK;
    }
    TRY(dir_cluster_get(&w->ox->store, w->ox->arena, &cluster));
    cluster.restoring = true;
    cluster.failover = (Pb__FailoverState)w->row->state;
    cluster.reach_ms = w->row->reach_ms;
    if (w->req->failover->lag_max_ms != 0) {
        cluster.lag_max_ms = w->req->failover->lag_max_ms;
    }
    return dir_cluster_put(&w->ox->store, &cluster);
}
