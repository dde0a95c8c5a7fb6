#include "storage/backup/restore/backup_cuts.h"

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/restore/backup_causes.h"

#define OTHER_TIMES_MAX 4 /* whose files are read to name one that works */

/* Makes each shard reach the causes of what the others cannot do without. True: one reaches further, and may have
 * another effect with that. */
static bool least_raise(const struct backup_effect *effects, size_t n, struct backup_span *spans)
{
    bool moved = false;
    for (const struct backup_effect *e = effects; e < effects + n; e++) {
        struct backup_span *other = &spans[e->cause.shard];
        if (e->index <= spans[e->shard].least && e->cause.index > other->least && e->cause.index <= other->most) {
            other->least = e->cause.index;
            moved = true;
        }
    }
    return moved;
}

static bool lacks_cause(const struct backup_effect *e, const uint64_t *cuts)
{
    return e->index <= cuts[e->shard] && e->cause.index > cuts[e->cause.shard];
}

/* An unknown cause may have come long before, so a cut for it could leave out minutes of mail. True: a cut has moved
 * back, which may have cut off another cause. */
static bool cuts_lower(const struct backup_effect *effects, size_t n, const struct backup_span *spans, uint64_t *cuts)
{
    bool moved = false;
    for (const struct backup_effect *e = effects; e < effects + n; e++) {
        if (lacks_cause(e, cuts) && e->index > spans[e->shard].least && e->cause.index != BACKUP_INDEX_UNKNOWN) {
            cuts[e->shard] = e->index - 1;
            moved = true;
        }
    }
    return moved;
}

/* ERR_STALE, without a reason: *out_unmet stays without its cause. */
static enum err cuts_fill(const struct backup_input *in, uint64_t *cuts, struct backup_effect *out_unmet,
                          struct buf *why)
{
    SCOPED(backup_causes_fini) struct backup_causes causes = {.spans = NULL};
    TRY(backup_causes_read(in, &causes, why));
    const struct backup_effect *effects = (const struct backup_effect *)(const void *)causes.effects.base;
    const size_t n = causes.effects.len / sizeof(*effects);
    for (bool moved = n > 0; moved;) {
        moved = least_raise(effects, n, causes.spans);
    }
    for (uint32_t shard = 0; shard <= in->set->shards; shard++) {
        cuts[shard] = u64_max(causes.spans[shard].least, causes.spans[shard].by_time);
    }
    for (bool moved = n > 0; moved;) {
        moved = cuts_lower(effects, n, causes.spans, cuts);
    }
    for (size_t i = 0; i < n; i++) {
        if (lacks_cause(&effects[i], cuts)) {
            *out_unmet = effects[i];
            return ERR_STALE;
        }
    }
    return OK;
}

/* --- a time that is refused --- */

/* The end of the second in which the next full backup ends, since that is what a time in words means. BACKUP_NOW: none.
 */
static uint64_t next_full_ms(const struct backup_set *set, uint64_t after_ms)
{
    uint64_t next_ms = BACKUP_NOW;
    for (const struct backup_entry *f = set->files; f < set->files + set->n; f++) {
        if (f->kind == BACKUP_FULL && f->wall_ms > after_ms && f->wall_ms < next_ms) {
            next_ms = f->wall_ms;
        }
    }
    return u64_max(next_ms, next_ms / 1000 * 1000 + 999);
}

/* A gap ends with a full backup. BACKUP_NOW: no such time was found to work. cuts: scratch. */
static uint64_t later_time_ms(struct backup_input in, uint64_t *cuts)
{
    for (int tries = 0; tries < OTHER_TIMES_MAX;) {
        struct backup_effect unmet;
        SCOPED_BUF(quiet, 8192);
        in.until_ms = next_full_ms(in.set, in.until_ms);
        enum err e = cuts_fill(&in, cuts, &unmet, &quiet);
        if (e == OK || in.until_ms == BACKUP_NOW) {
            return in.until_ms;
        }
        tries += e != ERR_INVAL; /* the manifest alone says that a shard does not reach a time */
    }
    return BACKUP_NOW;
}

static enum err refusal_explain(const struct backup_effect *unmet, uint64_t later_ms, struct buf *why)
{
    char text[BACKUP_TIME_BYTES];
    TRY(buf_printf(why,
                   "shard %u: its backup files have a gap or damage just after the requested time. The missing data "
                   "may belong to operations that shard %u performed earlier, so mail could be lost or doubled: ",
                   unmet->cause.shard, unmet->shard));
    if (later_ms == BACKUP_NOW) {
        return EXPLAIN(why, ERR_INVAL, "choose a time ten minutes earlier, or give no time");
    }
    backup_time_text(later_ms, text);
    return EXPLAIN(why, ERR_INVAL, "the next time that works is %s", text);
}

enum err backup_cuts_find(const struct backup_input *in, uint64_t **out, struct buf *why)
{
    struct backup_effect unmet = {.shard = 0};
    uint64_t *cuts = mem_calloc(in->set->shards + 1, sizeof(*cuts));
    TRY_ALLOC(cuts);
    enum err e = cuts_fill(in, cuts, &unmet, why);
    if (e == ERR_STALE) {
        e = refusal_explain(&unmet, later_time_ms(*in, cuts), why);
    }
    if (e != OK) {
        mem_free(cuts);
        return e;
    }
    *out = cuts;
    return OK;
}
