#include "storage/backup/increment/increment_plan.h"

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "storage/backup/increment/log_scan.h"
#include "storage/backup/take/backup_output.h"

#define PLAN_ROUNDS_MAX 100
#define CAUSE_UNNAMED UINT64_MAX /* In `causes`: the log is needed up to its present end. */

struct deletion {
    uint64_t index;
    uint64_t entry_ms;
    struct backup_cause cause;
};

static struct backup_set *plan_set(const struct increment_plan *p)
{
    return p->cfg->take->set;
}

enum err increment_plan_init(struct increment_plan *p, const struct increment_config *cfg)
{
    *p = (struct increment_plan){.cfg = cfg, .run = {.cfg = cfg->take, .lock = PTHREAD_MUTEX_INITIALIZER}};
    p->run.causes = mem_sparse(SHARDS_MAX + 1, sizeof(*p->run.causes));
    p->ranges = mem_sparse(SHARDS_MAX + 1, sizeof(*p->ranges));
    p->slots = mem_sparse(SHARDS_MAX + 1, sizeof(*p->slots));
    if (p->run.causes == NULL || p->ranges == NULL || p->slots == NULL) {
        return ERR_NOMEM;
    }
    p->n_ranges = plan_set(p)->shards + 1;
    if (cfg->bases != NULL) {
        bases_snapshot(cfg->bases, plan_set(p), p->slots);
    }
    return OK;
}

void increment_plan_fini(struct increment_plan *p)
{
    for (uint32_t shard = 0; shard < p->n_ranges; shard++) {
        buf_fini(&p->ranges[shard].deletions);
    }
    mem_sparse_free(p->run.causes);
    mem_sparse_free(p->ranges);
    mem_sparse_free(p->slots);
}

/* --- one shard --- */

struct shard_planning {
    struct increment_plan *plan;
    struct backup_pull pull;
    struct shard_range *range;
    struct base_slot *slot;
};

static struct shard_planning shard_planning_of(struct increment_plan *p, const struct backup_connection *l,
                                               struct shard_id shard, struct buf *why)
{
    return (struct shard_planning){p, {&p->run, l, shard, why}, &p->ranges[shard.v], &p->slots[shard.v]};
}

static void range_reset(struct shard_range *r, const struct backup_entry *from)
{
    r->from = *from;
    r->last = from->index;
    r->term = from->term;
    r->wall_ms = from->wall_ms;
    r->bytes = 0;
    r->deletions.limit_bytes = SIZE_MAX / 2;
    buf_reset(&r->deletions);
}

static enum err dependency_record(void *ctx, uint64_t index, const struct backup_dependency *d)
{
    const struct shard_planning *s = ctx;
    struct backup_run *run = &s->plan->run;
    const struct deletion deletion = {index, d->entry_ms, d->cause};
    pthread_mutex_lock(&run->lock);
    if (d->cause.shard == 0) {
        s->plan->has_unnamed_cause = true;
    } else {
        run->causes[d->cause.shard] =
            u64_max(run->causes[d->cause.shard], d->cause.index != 0 ? d->cause.index : CAUSE_UNNAMED);
    }
    pthread_mutex_unlock(&run->lock);
    if (!d->deletes) {
        return OK;
    }
    return buf_append(&s->range->deletions, &deletion, sizeof(deletion));
}

/* until: 0 for the end of the log. An extension for a cause does not advance the range's time. After an error the
 * range is unchanged. */
static enum err range_extend(struct shard_planning *s, uint64_t until, uint64_t bytes_max)
{
    struct shard_range *r = s->range;
    const size_t deletions = r->deletions.len;
    struct log_scan scan = {.pull = &s->pull,
                            .index = r->last,
                            .term = r->term,
                            .file = r->last == r->from.index ? &r->from : NULL,
                            .until = until,
                            .bytes_max = bytes_max,
                            .ctx = s,
                            .found = dependency_record};
    const enum err e = log_scan_run(&scan);
    if (e != OK) {
        buf_truncate(&r->deletions, deletions);
        return e;
    }
    r->last = scan.index;
    r->term = scan.term;
    r->bytes += scan.bytes;
    if (until == 0) {
        r->is_large = !scan.is_complete;
        r->wall_ms = r->is_large ? u64_max(r->wall_ms, scan.wall_ms) : scan.wall_ms;
        r->state = r->is_large ? RANGE_LARGE : RANGE_CURRENT;
    }
    return OK;
}

/* A failure of the bucket has a reason, and ends the increment. */
static enum err failure_record(struct shard_planning *s, enum err e)
{
    if (backup_call_may_recover(e) && s->pull.shard.v != 0 && !s->plan->must_reach_all && s->pull.why->len == 0) {
        s->range->state = RANGE_UNREACHABLE;
        return OK;
    }
    if (!backup_pull_is_gap(e)) {
        return backup_pull_explain(&s->pull, "reading its log", e);
    }
    s->range->state = RANGE_GAP;
    s->range->gap = e;
    return OK;
}

/* The logs of all shards must be saved behind such a base at once, so its range is not limited. */
static enum err restart_try(struct shard_planning *s, const struct backup_entry *tip)
{
    range_reset(s->range, &s->slot->base);
    const enum err e = range_extend(s, 0, UINT64_MAX);
    s->range->restarts = e == OK;
    if (e == OK) {
        return OK;
    }
    range_reset(s->range, tip);
    s->slot->has_base = !backup_pull_is_gap(e);
    if (s->range->gap == BACKUP_GAP_RENEWED && !s->slot->has_base) {
        return range_extend(s, 0, s->plan->cfg->range_bytes_max);
    }
    return e;
}

static enum err base_confirm(struct shard_planning *s)
{
    const struct shard_range *r = s->range;
    struct base_slot *slot = s->slot;
    if (!slot->has_base || slot->is_confirmed) {
        return OK;
    }
    const enum err e = log_scan_confirm(&s->pull, &slot->base);
    if (e == ERR_STALE || (r->state == RANGE_CURRENT && r->last < slot->base.index)) {
        slot->has_base = false;
        return OK;
    }
    slot->is_confirmed = e == OK;
    return e;
}

static bool wants_renewal(const struct shard_planning *s)
{
    const struct backup_take_config *take = s->plan->cfg->take;
    return !s->slot->was_renewed && take->renews != NULL && take->renews(take->ctx, s->pull.shard);
}

static enum err range_begin(struct shard_planning *s, const struct backup_entry *tip)
{
    struct shard_range *r = s->range;
    range_reset(r, tip);
    if (s->slot->has_base && backup_entry_id(&s->slot->base) == tip->series) { /* An increment has listed it. */
        s->slot->has_base = false;
        s->slot->was_renewed = true;
        s->slot->has_damaged_body = false;
    }
    r->gap = OK;
    if (wants_renewal(s)) {
        r->gap = BACKUP_GAP_RENEWED;
    }
    if (r->gap != OK && s->slot->has_base && plan_set(s->plan)->lagging.n == 0) {
        return restart_try(s, tip);
    }
    if (s->slot->has_damaged_body && s->slot->has_base) {
        r->gap = ERR_HERE(ERR_CORRUPT);
        return restart_try(s, tip);
    }
    const enum err e = range_extend(s, 0, s->plan->cfg->range_bytes_max);
    if (backup_pull_is_gap(e) && s->slot->has_base) {
        r->gap = e;
        return restart_try(s, tip);
    }
    TRY(e);
    return base_confirm(s);
}

static enum err step_begin(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct shard_planning s = shard_planning_of(user, l, shard, why);
    struct backup_entry tip;
    if (!backup_pull_tip(&s.pull, &tip)) {
        return failure_record(&s, ERR_NOTFOUND);
    }
    return failure_record(&s, range_begin(&s, &tip));
}

static enum err step_extend(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct shard_planning s = shard_planning_of(user, l, shard, why);
    pthread_mutex_lock(&s.plan->run.lock);
    const uint64_t needed = s.plan->run.causes[shard.v];
    s.plan->run.causes[shard.v] = 0;
    pthread_mutex_unlock(&s.plan->run.lock);
    if (s.range->state != RANGE_CURRENT || needed <= s.range->last) {
        return OK;
    }
    return failure_record(&s, range_extend(&s, needed == CAUSE_UNNAMED ? 0 : needed, UINT64_MAX));
}

static enum err step_complete(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct shard_planning s = shard_planning_of(user, l, shard, why);
    if (s.range->state != RANGE_LARGE) {
        return OK;
    }
    return failure_record(&s, range_extend(&s, 0, UINT64_MAX));
}

/* --- rounds --- */

/* A new base, or a deletion whose cause is not named, can be saved only if no shard lags. A large range that waited
 * for either of them would wait for ever. */
static bool needs_whole_ranges(const struct increment_plan *p)
{
    bool is_needed = p->has_unnamed_cause;
    bool any_is_large = false;
    for (const struct shard_range *r = p->ranges + 1; r <= p->ranges + plan_set(p)->shards; r++) {
        if (r->state == RANGE_UNREACHABLE || r->state == RANGE_GAP) {
            return false;
        }
        is_needed = is_needed || r->restarts;
        any_is_large = any_is_large || r->state == RANGE_LARGE;
    }
    return is_needed && any_is_large;
}

static bool causes_are_lacking(struct increment_plan *p)
{
    bool any = false;
    for (uint32_t shard = 1; shard <= plan_set(p)->shards; shard++) {
        if (p->has_unnamed_cause) {
            p->run.causes[shard] = CAUSE_UNNAMED;
        }
        any = any || (p->ranges[shard].state == RANGE_CURRENT && p->run.causes[shard] > p->ranges[shard].last);
    }
    p->has_unnamed_cause = false;
    return any;
}

/* The cluster had no more shards than the backup knew until the time of the directory's last file. */
static enum err step_add(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct shard_planning s = shard_planning_of(user, l, shard, why);
    struct backup_pull of_directory = {.run = &s.plan->run};
    struct backup_entry counted = {.wall_ms = 0};
    (void)backup_pull_tip(&of_directory, &counted);
    TRY(backup_pull_absence(&s.pull, counted.wall_ms));
    return step_begin(l, shard, user, why);
}

static enum err added_plan(const struct backup_connection *l, struct increment_plan *p, bool *out_any, struct buf *why)
{
    struct backup_set *set = plan_set(p);
    const uint32_t known = set->shards;
    uint32_t shards;
    TRY(l->shards(l, &shards));
    *out_any = shards > known;
    if (!*out_any) {
        return OK;
    }
    set->shards = shards;
    p->n_ranges = shards + 1;
    return l->each(l, known + 1, shards, step_add, p, why);
}

/* The directory comes last: it then knows every account, and a level that is at least that of all entries. */
enum err increment_plan_make(const struct backup_connection *l, struct increment_plan *p, struct buf *why)
{
    bool is_directory_due = true;
    TRY(l->each(l, 1, plan_set(p)->shards, step_begin, p, why));
    if (needs_whole_ranges(p)) {
        TRY(l->each(l, 1, plan_set(p)->shards, step_complete, p, why));
    }
    for (int round = 0; round < PLAN_ROUNDS_MAX; round++) {
        bool has_added = false;
        if (causes_are_lacking(p)) {
            is_directory_due = true;
            TRY(l->each(l, 1, plan_set(p)->shards, step_extend, p, why));
            continue;
        }
        TRY(added_plan(l, p, &has_added, why));
        if (!has_added && !is_directory_due) {
            return OK;
        }
        is_directory_due = has_added;
        if (!has_added) {
            p->ranges[0].restarts = false;
            TRY(step_begin(l, (struct shard_id){0}, p, why));
        }
    }
    return EXPLAIN(why, ERR_STALE,
                   "no consistent backup after %d rounds: the backup could not keep up with account moves and mail "
                   "deliveries between shards. Try again when fewer accounts are moving",
                   PLAN_ROUNDS_MAX);
}

/* --- lagging shards --- */

void increment_plan_drop(struct increment_plan *p, struct shard_id shard, enum range_state state)
{
    struct shard_range *r = &p->ranges[shard.v];
    const struct backup_entry *tip = backup_set_tip(plan_set(p), shard);
    if (tip != NULL) {
        range_reset(r, tip);
    }
    r->restarts = false;
    r->state = state;
}

/* The directory is the cause of nothing, so its lag holds no shard back. */
static bool any_account_shard_lags(const struct increment_plan *p)
{
    for (uint32_t shard = 1; shard <= plan_set(p)->shards; shard++) {
        if (p->ranges[shard].state != RANGE_CURRENT) {
            return true;
        }
    }
    return false;
}

/* Some shard lags when this is called, so a cause whose shard is unknown may lie there. */
static bool cause_is_saved(const struct increment_plan *p, struct backup_cause cause)
{
    if (cause.shard == 0 || cause.shard > plan_set(p)->shards) {
        return false;
    }
    const struct shard_range *r = &p->ranges[cause.shard];
    return r->state == RANGE_CURRENT || (cause.index != 0 && cause.index <= r->last) || planted(PLANT_LAG_MOVE_SAVED) ||
           (r->state == RANGE_HELD && planted(PLANT_LAG_HELD_ONCE));
}

/* Returns whether the range has become shorter. */
static bool range_hold(struct increment_plan *p, struct shard_id shard, bool is_stored)
{
    struct shard_range *r = &p->ranges[shard.v];
    enum range_state state = r->state;
    if (state == RANGE_CURRENT || state == RANGE_LARGE) {
        state = RANGE_HELD;
    }
    for (size_t at = 0; at < r->deletions.len; at += sizeof(struct deletion)) {
        struct deletion d;
        memcpy(&d, r->deletions.base + at, sizeof(d));
        if (cause_is_saved(p, d.cause)) {
            continue;
        }
        if (is_stored) {
            increment_plan_drop(p, shard, state);
            return true;
        }
        r->state = state;
        r->last = d.index - 1;
        r->wall_ms = u64_max(r->from.wall_ms, u64_min(r->wall_ms, u64_minus(d.entry_ms, 1)));
        buf_truncate(&r->deletions, at);
        return true;
    }
    return false;
}

/* A base does not show which deletions it contains, so it waits until the logs of all shards can be saved. */
void increment_plan_hold(struct increment_plan *p, bool are_stored)
{
    bool is_shorter = any_account_shard_lags(p);
    for (struct shard_id shard = {1}; is_shorter && shard.v <= plan_set(p)->shards; shard.v++) {
        if (p->ranges[shard.v].restarts && !planted(PLANT_BASE_EARLY)) {
            increment_plan_drop(p, shard, RANGE_GAP);
        }
    }
    while (is_shorter) {
        is_shorter = false;
        for (struct shard_id shard = {1}; shard.v <= plan_set(p)->shards; shard.v++) {
            is_shorter = range_hold(p, shard, are_stored) || is_shorter;
        }
    }
}
