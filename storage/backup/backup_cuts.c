#include "storage/backup/backup_cuts.h"

#include <stdlib.h>

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/offline/load.h"
#include "storage/apply/cross_cause.h"
#include "storage/backup/backup_entries.h"

#define AROUND_MS 600000 /* the most by which the clocks of two leaders differ that take the same requests */

struct step_seen {
    struct backup_move_step step;
    uint32_t shard;
    uint64_t index;
};

struct effect_seen {
    struct backup_cause cause;
    uint32_t shard;
    uint64_t index;
};

struct search {
    const struct backup_input *in;
    uint64_t *cuts;
    uint32_t shard;     /* that is read */
    struct buf seen;    /* struct step_seen */
    struct buf effects; /* struct effect_seen */
};

static enum err effect_record(struct search *x, const struct repl_entry *entry)
{
    struct effect_seen seen = {.shard = x->shard, .index = entry->head.index};
    TRY(backup_entry_cause(entry, &seen.cause));
    if (seen.cause.index == 0 || seen.cause.shard > x->in->set->shards || seen.index > x->cuts[x->shard]) {
        return OK;
    }
    return buf_append(&x->effects, &seen, sizeof(seen));
}

static enum err entry_record(void *ctx, const struct repl_entry *entry)
{
    struct search *x = ctx;
    struct step_seen seen = {.shard = x->shard, .index = entry->head.index};
    if (backup_entry_is_later(entry, x->in->until_ms)) {
        x->cuts[x->shard] = u64_min(x->cuts[x->shard], entry->head.index - 1);
    }
    TRY(effect_record(x, entry));
    TRY(backup_entry_move_step(entry, &seen.step));
    if (seen.step.kind == BACKUP_MOVE_NONE) {
        return OK;
    }
    return buf_append(&x->seen, &seen, sizeof(seen));
}

static enum err cut_search(struct search *x, struct buf *why)
{
    const struct backup_visitor v = {.ctx = x, .entry = entry_record};
    const uint64_t until_ms = x->in->until_ms;
    SCOPED(backup_plan_fini) struct backup_plan plan = {.logs = NULL};
    TRY(backup_set_plan(x->in->set, (struct shard_id){x->shard}, until_ms, &plan, why));
    x->cuts[x->shard] = plan.n_logs == 0 ? plan.base->index : plan.logs[plan.n_logs - 1]->index;
    for (size_t i = 0; i < plan.n_all && until_ms != BACKUP_NOW; i++) {
        if (plan.logs[i]->wall_ms + AROUND_MS < until_ms) {
            continue;
        }
        /* Damage beyond the time must not keep anybody from restoring to it. */
        SCOPED_BUF(quiet, 8192);
        enum err e = backup_input_read_file(x->in, plan.logs[i], &v, &quiet);
        if (e == ERR_NOMEM) {
            return e;
        }
        if (e != OK || plan.logs[i]->wall_ms > until_ms + AROUND_MS) {
            break;
        }
    }
    return OK;
}

/* By move; its arrival first, and of repeated steps the first one, since that is the one that counts. */
static int seen_compare(const void *a, const void *b)
{
    const struct step_seen *x = a;
    const struct step_seen *y = b;
    if (x->step.move != y->step.move) {
        return x->step.move > y->step.move ? 1 : -1;
    }
    if (x->step.kind != y->step.kind) {
        return (int)x->step.kind - (int)y->step.kind;
    }
    return (x->index > y->index) - (x->index < y->index);
}

/* True: a cut has moved back, which may have cut off the arrival of another account. */
static bool cuts_move_back(const struct step_seen *seen, size_t n, uint64_t *cuts)
{
    const struct step_seen *first = seen;
    bool moved = false;
    for (const struct step_seen *s = seen; s < seen + n; s++) {
        if (s->step.move != first->step.move) {
            first = s;
        }
        bool cut_off = first->step.kind == BACKUP_MOVE_ARRIVES && first->index > cuts[first->shard];
        if (cut_off && s->step.kind == BACKUP_MOVE_LEAVES && s->index <= cuts[s->shard]) {
            cuts[s->shard] = s->index - 1;
            moved = true;
        }
    }
    return moved;
}

/* True: a cut has moved back, which may have cut off another cause. */
static bool effects_cut(const struct search *x)
{
    const struct effect_seen *seen = (const struct effect_seen *)(const void *)x->effects.base;
    bool moved = false;
    for (size_t i = 0; i < x->effects.len / sizeof(*seen); i++) {
        const struct effect_seen *s = &seen[i];
        if (s->cause.index > x->cuts[s->cause.shard] && s->index <= x->cuts[s->shard]) {
            x->cuts[s->shard] = s->index - 1;
            moved = true;
        }
    }
    return moved;
}

static enum err cuts_search(struct search *x, struct buf *why)
{
    for (x->shard = 0; x->shard <= x->in->set->shards; x->shard++) {
        TRY(cut_search(x, why));
    }
    struct step_seen *seen = (struct step_seen *)(void *)x->seen.base;
    size_t n = x->seen.len / sizeof(*seen);
    if (n > 0) {
        qsort(seen, n, sizeof(*seen), seen_compare);
    }
    for (bool moved = true; moved;) {
        moved = effects_cut(x) || (n > 0 && cuts_move_back(seen, n, x->cuts));
    }
    return OK;
}

enum err backup_cuts_find(const struct backup_input *in, uint64_t **out, struct buf *why)
{
    struct search x = {.in = in, .cuts = mem_calloc(in->set->shards + 1, sizeof(uint64_t))};
    if (x.cuts == NULL) {
        return ERR_NOMEM;
    }
    buf_init(&x.seen, SIZE_MAX / 2);
    buf_init(&x.effects, SIZE_MAX / 2);
    enum err e = cuts_search(&x, why);
    buf_fini(&x.seen);
    buf_fini(&x.effects);
    if (e != OK) {
        mem_free(x.cuts);
        return e;
    }
    *out = x.cuts;
    return OK;
}

/* --- bases --- */

struct base_check {
    const struct backup_input *in;
    struct shard_id shard;
    struct buf *why;
};

/* A cause that no file has is of a history that the cluster has lost, and no other time would have it. */
static bool is_cut_off(const struct backup_input *in, struct backup_cause cause)
{
    return cause.shard <= in->set->shards && cause.index > in->cuts[cause.shard] &&
           cause.index <= backup_set_index_max(in->set, (struct shard_id){cause.shard});
}

static enum err rows_check(void *ctx, struct slice rows)
{
    const struct base_check *x = ctx;
    while (rows.n > 0) {
        struct load_row row;
        struct backup_cause cause;
        if (load_row_take(&rows, &row) != OK) {
            return ERR_CORRUPT;
        }
        if (row.letter == 'S' && cross_cause_decode(row.key, row.value, &cause.shard, &cause.index) &&
            is_cut_off(x->in, cause)) {
            return EXPLAIN(x->why, ERR_INVAL,
                           "shard %u was saved with mail that shard %u moved after that time by its own clock, so "
                           "mail could be lost or doubled: choose a later time, or none",
                           x->shard.v, cause.shard);
        }
    }
    return OK;
}

enum err backup_cuts_check(const struct backup_input *in, struct buf *why)
{
    struct base_check x = {.in = in, .why = why};
    const struct backup_visitor v = {.ctx = &x, .rows = rows_check};
    for (x.shard.v = 1; x.shard.v <= in->set->shards; x.shard.v++) {
        SCOPED(backup_plan_fini) struct backup_plan plan = {.logs = NULL};
        TRY(backup_set_plan(in->set, x.shard, in->until_ms, &plan, why));
        if (plan.base->wall_ms + AROUND_MS >= in->until_ms) {
            TRY(backup_input_read_file(in, plan.base, &v, why));
        }
    }
    return OK;
}
