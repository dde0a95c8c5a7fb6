#include "storage/backup/increment/log_merge.h"

#include "proto/base/scope.h"
#include "storage/backup/encrypted/merge.h"
#include "storage/backup/encrypted/presence.h"
#include "storage/backup/increment/log_ranges.h"

#define SMALL_FACTOR_PER_LEVEL 8 /* Large files stay as they are, so that a bulk import is stored only once. */

struct merge_work {
    struct manifest parent; /* It has each shard's last file before the span. */
    struct backup_set span;
    uint64_t small_bytes;
    const struct backup_entry **cursors; /* By shard, where the search for the next group begins. */
    struct backup_entry *expected;       /* By shard, what the current round is to store. */
};

static void merge_work_fini(struct merge_work *w)
{
    manifest_fini(&w->parent);
    backup_set_fini(&w->span);
}

void log_merge_fini(struct log_merge *m)
{
    backup_set_fini(&m->merged);
}

static bool level_is_due(const struct manifest_head *head, size_t level)
{
    return head->is_rolling && head->increments - head->merged[level] >= manifest_merge_span(level);
}

bool log_merge_is_due(const struct manifest_head *newest)
{
    return level_is_due(newest, 0) || level_is_due(newest, 1);
}

/* Orders the shard's next group that needs a new file. Groups that need none are results already. */
static enum err group_order(struct merge_work *w, struct shard_id shard, struct buf *orders, struct backup_set *merged)
{
    struct merge_group group;
    while (merge_group_next(&w->span, w->small_bytes, &w->cursors[shard.v], &group)) {
        const struct backup_entry *before = backup_set_before(&w->span, group.first);
        if (before == NULL) {
            before = backup_set_tip(&w->parent.set, shard);
        }
        if (group.n_stored <= 1) {
            TRY(backup_set_add(merged, &group.merged));
        } else if (before != NULL) {
            w->expected[shard.v] = group.merged;
            return log_ranges_add(orders, before, group.merged.index, group.merged.wall_ms, group.merged.raw_bytes);
        }
    }
    w->cursors[shard.v] = NULL;
    return OK;
}

/* Stores at most one group of each shard. merge_apply ignores a file whose entries differ from the saved ones. */
static enum err round_store(const struct backup_connection *l, struct merge_work *w, struct backup_set *merged,
                            bool *out_any, struct buf *why)
{
    SCOPED_BUF(orders, SIZE_MAX / 2);
    SCOPED(transfer_done_fini) struct transfer_done stored = {.taken = 0};
    for (struct shard_id shard = {0}; shard.v <= w->span.shards; shard.v++) {
        TRY(group_order(w, shard, &orders, merged));
    }
    *out_any = orders.len > 0;
    TRY(log_ranges_store(l, &w->span, w->span.objects.url, &orders, &stored, why));
    for (struct backup_entry *f = stored.files.files; f < stored.files.files + stored.files.n; f++) {
        f->series = w->expected[f->shard.v].series;
        f->may_merge = true;
        TRY(backup_set_add(merged, f));
    }
    return OK;
}

static enum err merged_loss_classify(void *ctx, const struct backup_entry *file)
{
    const struct backup_objects *o = ctx;
    if (strncmp(file->name, o->run, BACKUP_RUN_DIGITS) == 0) {
        return ERR_HERE(ERR_IO);
    }
    return ERR_HERE(ERR_CORRUPT);
}

static enum err result_check(struct merge_work *w, const struct backup_set *merged, struct buf *why)
{
    SCOPED(backup_set_fini) struct backup_set result = {.objects = w->span.objects};
    const struct presence p = {
        .set = &result, .skips_beside_log = true, .lost = merged_loss_classify, .ctx = &w->span.objects};
    TRY(merge_apply(&w->span, merged, &result));
    return presence_check(&p, why);
}

enum err log_merge_prepare(const struct backup_connection *l, const struct backup_objects *o,
                           const struct manifest_name *newest, struct log_merge *out, struct buf *why)
{
    SCOPED(merge_work_fini) struct merge_work w = {.small_bytes = 0};
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(manifest_get(o, newest, &w.parent, why));
    out->level = level_is_due(&w.parent.head, 1);
    TRY(backup_set_init_like(&w.span, &w.parent.set));
    TRY(manifest_gather(&w.parent, w.parent.head.merged[out->level] + 1, &w.span, why));
    w.small_bytes = (uint64_t)w.span.objects.object_bytes / 2 * (out->level > 0 ? SMALL_FACTOR_PER_LEVEL : 1);
    w.cursors = arena_calloc(&arena, w.span.shards + 1, sizeof(void *));
    w.expected = arena_calloc(&arena, w.span.shards + 1, sizeof(*w.expected));
    TRY_ALLOC(w.cursors);
    TRY_ALLOC(w.expected);
    for (struct shard_id shard = {0}; shard.v <= w.span.shards; shard.v++) {
        w.cursors[shard.v] = backup_set_tip(&w.span, shard);
    }
    for (bool any = true; any;) {
        TRY(round_store(l, &w, &out->merged, &any, why));
    }
    return result_check(&w, &out->merged, why);
}
