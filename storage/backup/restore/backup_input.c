#include "storage/backup/restore/backup_input.h"

#include "proto/base/explain.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/apply/backup_entries.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_rows.h"

struct reading {
    const struct backup_input *in;
    const struct backup_visitor *v;
    struct buf *why;
    struct backup_source source; /* the current file */
    uint64_t until_ms;
    uint64_t cut;
    bool any_level;
    uint64_t contained; /* The full backup already contains the entries up to this index. */
    uint64_t index;     /* of the last entry */
    bool over;          /* an entry has come that is not wanted */
};

static enum err damaged(const struct reading *x, enum err e, const char *what)
{
    if (e == OK || x->why->len > 0) {
        return e;
    }
    return EXPLAIN(x->why, e, "%s: in the block at byte %llu: %s: %s", x->source.path,
                   (unsigned long long)backup_reader_block_at(x->source.reader), what, err_text(e));
}

/* Only entries of commands have a time; other entries belong to the next command. */
static bool is_later(const struct repl_entry *entry, uint64_t until_ms)
{
    struct entry_head head;
    struct slice op;
    return backup_entry_command(entry, &head, &op) && head.entry_ms > until_ms;
}

static enum err entry_visit(struct reading *x, const struct repl_entry *entry)
{
    struct entry_head head;
    struct slice op;
    if (entry->head.index <= x->contained && planted(PLANT_BASE_REPLAYED)) {
        return x->v->entry(x->v->ctx, entry);
    }
    if (entry->head.index <= x->contained) {
        return OK;
    }
    x->over = entry->head.index > x->cut || is_later(entry, x->until_ms);
    if (x->over) {
        return OK;
    }
    if (!x->any_level && backup_entry_command(entry, &head, &op) && head.level > LEVEL_NOW) {
        return damaged(x, ERR_UNSUPPORTED, "a log entry was written by a later version of Pillarbox");
    }
    const bool follows = entry->head.index == x->index + 1 || backup_entry_joins(entry, x->index);
    x->index = entry->head.index;
    return damaged(x, follows ? x->v->entry(x->v->ctx, entry) : ERR_HERE(ERR_CORRUPT), "a log entry cannot be applied");
}

static enum err block_visit(struct reading *x, struct slice block)
{
    if (x->source.entry->kind == BACKUP_FULL) {
        uint64_t uncounted = 0;
        uint64_t *broken = x->v->broken != NULL ? x->v->broken : &uncounted;
        return damaged(x, backup_rows_sound(block, x->v->rows, x->v->ctx, broken), "the rows cannot be restored");
    }
    while (block.n > 0 && !x->over) {
        struct repl_entry entry;
        if (saved_entry_get(&block, &entry) != OK) {
            return damaged(x, ERR_HERE(ERR_CORRUPT), "the log entries are incomplete");
        }
        TRY(entry_visit(x, &entry));
    }
    return OK;
}

static enum err blocks_visit(struct reading *x)
{
    const struct backup_entry *f = x->source.entry;
    while (!x->over) {
        struct slice block;
        enum err e = backup_source_next(&x->source, &block, x->why);
        if (e == ERR_NOTFOUND) {
            break;
        }
        TRY(e);
        TRY(block_visit(x, block));
    }
    if (f->kind != BACKUP_FULL || x->v->full_end == NULL) {
        return OK;
    }
    return damaged(x, x->v->full_end(x->v->ctx, f->index, f->term), "the end of the full backup cannot be processed");
}

static enum err file_visit(struct reading *x, const struct backup_entry *f)
{
    if (!backup_entry_is_stored(f)) {
        return OK;
    }
    TRY(backup_source_open(x->in->dir, x->in->set, f, &x->source, x->why));
    enum err e = blocks_visit(x);
    backup_source_close(&x->source);
    return e;
}

/* A cut may lie behind the time. */
static size_t logs_needed(const struct backup_input *in, const struct backup_plan *plan)
{
    size_t n = plan->n_logs;
    while (in->cuts != NULL && n < plan->n_all && plan->logs[n]->first <= in->cuts[plan->full->shard.v]) {
        n++;
    }
    return n;
}

enum err backup_input_read(const struct backup_input *in, struct shard_id shard, const struct backup_visitor *v,
                           struct buf *why)
{
    struct reading x = {.in = in, .v = v, .why = why, .until_ms = in->until_ms, .cut = UINT64_MAX};
    SCOPED(backup_plan_fini) struct backup_plan plan = {.logs = NULL};
    TRY(backup_set_plan(in->set, shard, in->until_ms, &plan, why));
    if (in->cuts != NULL) {
        x.cut = in->cuts[shard.v];
        x.until_ms = BACKUP_NOW;
    }
    if (v->rows != NULL) {
        TRY(file_visit(&x, plan.full));
    }
    x.index = x.contained = plan.full->index;
    for (size_t i = 0, n = logs_needed(in, &plan); i < n && !x.over; i++) {
        TRY(file_visit(&x, plan.logs[i]));
    }
    return OK;
}

enum err backup_input_read_file(const struct backup_input *in, const struct backup_entry *file,
                                const struct backup_visitor *v, struct buf *why)
{
    struct reading x = {.in = in,
                        .v = v,
                        .why = why,
                        .until_ms = BACKUP_NOW,
                        .cut = UINT64_MAX,
                        .any_level = true,
                        .index = file->first - 1};
    return file_visit(&x, file);
}

enum err backup_input_bytes(const struct backup_input *in, struct shard_id shard, uint64_t *out, struct buf *why)
{
    SCOPED(backup_plan_fini) struct backup_plan plan = {.logs = NULL};
    uint64_t sum;
    TRY(backup_set_plan(in->set, shard, in->until_ms, &plan, why));
    TRY(backup_source_raw_bytes(in->dir, in->set, plan.full, &sum, why));
    for (size_t i = 0, n = logs_needed(in, &plan); i < n; i++) {
        uint64_t bytes = 0;
        if (plan.logs[i]->index >= plan.logs[i]->first) {
            TRY(backup_source_raw_bytes(in->dir, in->set, plan.logs[i], &bytes, why));
        }
        sum += bytes;
    }
    *out = sum;
    return OK;
}
