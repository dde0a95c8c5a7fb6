#include "storage/backup/increment/increment.h"

#include <stdio.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "storage/backup/increment/increment_plan.h"
#include "storage/backup/increment/log_ranges.h"

#define FIRST_ATTEMPTS_MAX 3

struct increment {
    struct increment_plan plan;
    struct backup_set *set;
    struct transfer_done stored; /* The files of the ranges. */
};

static void increment_fini(struct increment *x)
{
    increment_plan_fini(&x->plan);
    transfer_done_fini(&x->stored);
}

static enum err increment_begin(const struct backup_connection *l, const struct increment_config *cfg,
                                struct increment *x, bool must_reach_all, struct buf *why)
{
    x->set = cfg->take->set;
    if (!backup_set_is_encrypted(x->set) && x->set->n + x->set->shards >= BACKUP_FILES_MAX) {
        return EXPLAIN(why, ERR_LIMIT, "%s: a backup can have at most %d files: begin a new backup", cfg->take->dir,
                       BACKUP_FILES_MAX);
    }
    TRY(increment_plan_init(&x->plan, cfg));
    x->plan.must_reach_all = must_reach_all;
    return increment_plan_make(l, &x->plan, why);
}

/* --- storing --- */

static bool range_is_listed(const struct shard_range *r)
{
    return r->state == RANGE_CURRENT || r->last > r->from.index;
}

/* An encrypted backup lists an empty range without a file. */
static bool range_needs_file(const struct increment *x, const struct shard_range *r)
{
    return range_is_listed(r) && (r->last > r->from.index || !backup_set_is_encrypted(x->set));
}

static void gaps_record(struct increment *x)
{
    for (size_t i = 0; i < transfer_gap_count(&x->stored); i++) {
        const Pb__RangeGap *gap = transfer_gap_at(&x->stored, i);
        struct shard_range *r = &x->plan.ranges[gap->shard];
        struct base_slot *slot = &x->plan.slots[gap->shard];
        r->gap = (enum err)gap->status;
        slot->has_damaged_body = r->gap == ERR_CORRUPT;
        slot->has_base = slot->has_base && !r->restarts;
        increment_plan_drop(&x->plan, (struct shard_id){gap->shard}, RANGE_GAP);
    }
}

/* Objects that no manifest lists go with their chain, but a plain backup's files have no such end. */
static void unlisted_files_remove(const struct increment *x, bool is_any_listed)
{
    const struct backup_set *files = &x->stored.files;
    for (size_t i = 0; i < files->n && !backup_set_is_encrypted(x->set); i++) {
        char path[BACKUP_PATH_BYTES_MAX];
        snprintf(path, sizeof(path), "%s/%s", x->plan.cfg->take->dir, files->files[i].name);
        if (!is_any_listed || !range_needs_file(x, &x->plan.ranges[files->files[i].shard.v])) {
            (void)unlink(path);
        }
    }
}

static enum err ranges_store(const struct backup_connection *l, struct increment *x, struct buf *why)
{
    SCOPED_BUF(orders, SIZE_MAX / 2);
    increment_plan_hold(&x->plan, false);
    for (const struct shard_range *r = x->plan.ranges; r <= x->plan.ranges + x->set->shards; r++) {
        if (range_needs_file(x, r)) {
            TRY(log_ranges_add(&orders, &r->from, r->last, r->wall_ms, r->bytes));
        }
    }
    TRY(log_ranges_store(l, x->set, x->plan.cfg->take->dir, &orders, &x->stored, why));
    gaps_record(x);
    for (struct shard_id shard = {0}; shard.v <= x->set->shards; shard.v++) {
        if (range_needs_file(x, &x->plan.ranges[shard.v]) && backup_set_tip(&x->stored.files, shard) == NULL) {
            increment_plan_drop(&x->plan, shard, RANGE_UNREACHABLE);
        }
    }
    increment_plan_hold(&x->plan, true);
    return OK;
}

/* --- bases --- */

static enum base_need need_of(const struct increment *x, struct shard_id shard)
{
    if (x->plan.ranges[shard.v].gap != OK) {
        return BASE_URGENT;
    }
    if (backup_numbers_has(&x->set->unbased, shard.v)) {
        return BASE_FOR_CHAIN;
    }
    return BASE_UNNEEDED;
}

/* The gap of a shard that does not answer is not known, so its slot keeps its need. */
static void slots_update(struct increment *x)
{
    const struct backup_take_config *take = x->plan.cfg->take;
    for (struct shard_id shard = {0}; shard.v <= x->set->shards; shard.v++) {
        const struct shard_range *r = &x->plan.ranges[shard.v];
        struct base_slot *slot = &x->plan.slots[shard.v];
        const enum base_need before = slot->need;
        slot->is_unreachable = r->state == RANGE_UNREACHABLE;
        if (!slot->is_unreachable || before != BASE_URGENT) {
            slot->need = need_of(x, shard);
        }
        slot->has_base = slot->has_base && slot->need != BASE_UNNEEDED;
        slot->has_damaged_body = slot->has_damaged_body && slot->need == BASE_URGENT;
        slot->is_confirmed = slot->is_confirmed && r->gap == OK && r->last >= slot->base.index;
        if (slot->need == BASE_URGENT && before != BASE_URGENT && take->new_full != NULL && r->from.kind != 0) {
            take->new_full(take->ctx, shard, backup_gap_text(r->gap));
        }
        bases_update(x->plan.cfg->bases, shard, slot);
    }
}

static bool base_is_pending(const struct increment *x, uint64_t shard)
{
    return x->plan.slots[shard].has_base && x->plan.slots[shard].is_confirmed && !x->plan.ranges[shard].restarts;
}

static bool chain_can_complete(const struct increment *x)
{
    for (size_t i = 0; i < x->set->unbased.n; i++) {
        const uint64_t shard = x->set->unbased.at[i];
        if (!x->plan.ranges[shard].restarts && !(base_is_pending(x, shard) && x->plan.slots[shard].is_present)) {
            return false;
        }
    }
    return true;
}

/* The bases of a chain are listed all at once. Until then they can be given up if space runs out. */
static enum err chain_bases_list(struct increment *x)
{
    const bool completes = chain_can_complete(x);
    buf_reset(&x->set->pending);
    for (size_t i = 0; i < x->set->unbased.n; i++) {
        const uint64_t shard = x->set->unbased.at[i];
        struct backup_entry base = x->plan.slots[shard].base;
        base.beside_log = true;
        base.series = x->plan.ranges[shard].from.series;
        if (base_is_pending(x, shard) && completes) {
            TRY(backup_set_add(x->set, &base));
        } else if (base_is_pending(x, shard)) {
            TRY(backup_set_pending_add(x->set, &base));
        }
    }
    return OK;
}

/* --- listing --- */

static enum err restart_list(struct increment *x, struct shard_range *r)
{
    r->from.beside_log = false;
    r->from.series = backup_entry_id(&r->from);
    return backup_set_add(x->set, &r->from);
}

static enum err range_list(struct increment *x, struct shard_id shard, struct backup_taken *io)
{
    const struct shard_range *r = &x->plan.ranges[shard.v];
    struct backup_entry log = {.kind = BACKUP_LOG,
                               .shard = shard,
                               .first = r->last + 1,
                               .index = r->last,
                               .term = r->from.term,
                               .wall_ms = r->wall_ms,
                               .last_ms = r->from.last_ms};
    if (r->state != RANGE_CURRENT) {
        TRY(backup_numbers_add(&x->set->lagging, shard.v));
    }
    if (!range_is_listed(r)) {
        return OK;
    }
    if (range_needs_file(x, r)) {
        log = *backup_set_tip(&x->stored.files, shard);
        io->logs++;
        io->raw_bytes += log.raw_bytes;
        io->stored_bytes += log.bytes;
    }
    log.series = r->from.series;
    return backup_set_add(x->set, &log);
}

/* Restores rely on this order: the bases, the logs that were read after them, and the directory's log last. */
static enum err files_list(struct increment *x, struct backup_taken *io)
{
    for (struct shard_range *r = x->plan.ranges; r <= x->plan.ranges + x->set->shards; r++) {
        if (r->restarts) {
            TRY(restart_list(x, r));
        }
    }
    if (x->plan.cfg->bases != NULL) {
        slots_update(x);
        TRY(chain_bases_list(x));
    }
    x->set->lagging.n = 0;
    for (struct shard_id shard = {1}; shard.v <= x->set->shards; shard.v++) {
        TRY(range_list(x, shard, io));
    }
    TRY(range_list(x, (struct shard_id){0}, io));
    backup_numbers_sort(&x->set->lagging);
    x->set->unsure = x->set->lagging.n > 0;
    io->full_backups += x->plan.run.taken.full_backups; /* These are the empty ones of added shards. */
    return OK;
}

static struct increment_lag lag_count(const struct increment *x)
{
    struct increment_lag lag = {.unreachable = 0};
    for (const struct shard_range *r = x->plan.ranges; r <= x->plan.ranges + x->set->shards; r++) {
        lag.unreachable += r->state == RANGE_UNREACHABLE;
        lag.gaps += r->state == RANGE_GAP;
        lag.large += r->is_large && r->last > r->from.index;
    }
    return lag;
}

/* Whether the caller has to copy a shard first. That can wait while another shard does not answer. */
static bool lacks_base(const struct increment *x)
{
    bool any = false;
    for (const struct shard_range *r = x->plan.ranges; r <= x->plan.ranges + x->set->shards; r++) {
        any = any || r->gap != OK;
    }
    return any && x->plan.cfg->bases == NULL && lag_count(x).unreachable == 0;
}

enum err increment_take(const struct backup_connection *l, const struct increment_config *cfg, struct backup_taken *io,
                        struct increment_lag *out_lag, struct buf *why)
{
    SCOPED(increment_fini) struct increment x = {.set = NULL};
    TRY(increment_begin(l, cfg, &x, false, why));
    if (!lacks_base(&x)) {
        TRY(ranges_store(l, &x, why));
    }
    unlisted_files_remove(&x, !lacks_base(&x));
    if (lacks_base(&x)) {
        return ERR_NOTFOUND;
    }
    TRY(files_list(&x, io));
    *out_lag = lag_count(&x);
    return OK;
}

/* --- the first chain --- */

static enum err first_base_list(void *ctx, const struct backup_entry *base, struct buf *why)
{
    const struct backup_take_config *take = ctx;
    TRY(backup_set_add(take->set, base));
    if (take->checkpoint == NULL) {
        return OK;
    }
    return take->checkpoint(take->ctx, why);
}

/* gaps: the plan of the previous attempt, or NULL. */
static enum err first_bases_copy(const struct backup_connection *l, const struct bases_copy_config *copy,
                                 const struct increment_plan *gaps, struct backup_taken *io, struct buf *why)
{
    const struct backup_take_config *take = copy->ctx;
    SCOPED(bases_free) struct bases *bases = bases_new();
    TRY_ALLOC(bases);
    for (struct shard_id shard = {0}; shard.v <= take->set->shards; shard.v++) {
        const enum err gap = gaps != NULL ? gaps->ranges[shard.v].gap : OK;
        if (gap != OK && take->new_full != NULL) {
            take->new_full(take->ctx, shard, backup_gap_text(gap));
        }
        if (gap != OK || backup_set_tip(take->set, shard) == NULL) {
            bases_update(bases, shard, &(struct base_slot){.need = BASE_URGENT});
        }
    }
    TRY(bases_copy(l, bases, copy, why));
    bases_count(bases, io);
    return OK;
}

/* *out_is_done stays false if a shard has stopped answering, or has a gap. The latter then gets a new base. */
static enum err first_logs_take(const struct backup_connection *l, const struct bases_copy_config *copy,
                                struct backup_taken *io, bool *out_is_done, struct buf *why)
{
    const struct increment_config cfg = {.take = copy->ctx, .range_bytes_max = UINT64_MAX};
    SCOPED(increment_fini) struct increment x = {.set = NULL};
    TRY(increment_begin(l, &cfg, &x, true, why));
    if (!lacks_base(&x)) {
        TRY(ranges_store(l, &x, why));
    }
    if (lacks_base(&x)) {
        return first_bases_copy(l, copy, &x.plan, io, why);
    }
    *out_is_done = lag_count(&x).unreachable == 0;
    if (!*out_is_done) {
        return OK;
    }
    return files_list(&x, io);
}

enum err increment_take_first(const struct backup_connection *l, const struct backup_take_config *take,
                              struct clock *clock, struct rng *rng, struct backup_taken *out, struct buf *why)
{
    struct backup_take_config own = *take;
    const struct bases_copy_config copy = {
        .like = take->set, .dir = take->dir, .clock = clock, .rng = rng, .ctx = &own, .copied = first_base_list};
    struct backup_taken taken = {.logs = 0};
    bool is_done = false;
    own.renews = NULL;
    TRY(first_bases_copy(l, &copy, NULL, &taken, why));
    for (int i = 0; i < FIRST_ATTEMPTS_MAX && !is_done; i++) {
        TRY(first_logs_take(l, &copy, &taken, &is_done, why));
    }
    *out = taken;
    if (is_done) {
        return OK;
    }
    TRY(backup_take(l, take, out, why));
    backup_taken_add(out, &taken);
    return OK;
}
