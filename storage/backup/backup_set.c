#include "storage/backup/backup_set.h"

#include <stdio.h>

#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"

void backup_set_init(struct backup_set *s)
{
    memset(s, 0, sizeof(*s));
}

enum err backup_set_pending_add(struct backup_set *s, const struct backup_entry *base)
{
    s->pending.limit_bytes = BACKUP_MANIFEST_BYTES_MAX;
    return buf_append(&s->pending, base, sizeof(*base));
}

enum err backup_set_state_copy(struct backup_set *s, const struct backup_set *other)
{
    s->cluster = other->cluster;
    s->branch = other->branch;
    s->shards = other->shards;
    s->unsure = other->unsure;
    s->predecessor_is_damaged = other->predecessor_is_damaged;
    TRY(backup_numbers_copy(&s->lagging, &other->lagging));
    TRY(backup_numbers_copy(&s->unbased, &other->unbased));
    buf_reset(&s->pending);
    for (size_t i = 0; i < backup_set_pending_count(other); i++) {
        TRY(backup_set_pending_add(s, backup_set_pending_at(other, i)));
    }
    buf_reset(&s->lacks);
    s->lacks.limit_bytes = BACKUP_MANIFEST_BYTES_MAX;
    return buf_append_slice(&s->lacks, buf_slice(&other->lacks));
}

enum err backup_set_init_like(struct backup_set *s, const struct backup_set *other)
{
    *s = (struct backup_set){.objects = other->objects};
    return backup_set_state_copy(s, other);
}

void backup_set_fini(struct backup_set *s)
{
    buf_fini(&s->lacks);
    mem_free(s->files);
    buf_fini(&s->pending);
    backup_numbers_fini(&s->lagging);
    backup_numbers_fini(&s->unbased);
    mem_free(s->tips);
    mem_free(s->before);
    backup_set_init(s);
}

static enum err set_grow(struct backup_set *s)
{
    size_t capacity = s->capacity == 0 ? 64 : 2 * s->capacity;
    if (s->tips == NULL) {
        s->tips = mem_calloc(2 * (SHARDS_MAX + 1), sizeof(*s->tips));
        TRY_ALLOC(s->tips);
        s->bases = s->tips + SHARDS_MAX + 1;
    }
    struct backup_entry *files = mem_realloc(s->files, capacity * sizeof(*files));
    if (files != NULL) {
        s->files = files;
    }
    uint32_t *before = mem_realloc(s->before, capacity * sizeof(*before));
    if (before != NULL) {
        s->before = before;
    }
    if (files == NULL || before == NULL) {
        return ERR_NOMEM;
    }
    s->capacity = capacity;
    return OK;
}

enum err backup_set_add(struct backup_set *s, const struct backup_entry *f)
{
    if (f->shard.v > SHARDS_MAX) {
        return ERR_INVAL;
    }
    if (s->n == s->capacity) {
        TRY(set_grow(s));
    }
    uint32_t *last = f->beside_log ? &s->bases[f->shard.v] : &s->tips[f->shard.v];
    s->before[s->n] = *last;
    s->files[s->n++] = *f;
    *last = (uint32_t)s->n;
    return OK;
}

/* --- files of a shard --- */

static const struct backup_entry *file_at(const struct backup_set *s, uint32_t place)
{
    if (place == 0) {
        return NULL;
    }
    return &s->files[place - 1];
}

const struct backup_entry *backup_set_tip(const struct backup_set *s, struct shard_id shard)
{
    if (s->n == 0 || shard.v > SHARDS_MAX) {
        return NULL;
    }
    return file_at(s, s->tips[shard.v]);
}

const struct backup_entry *backup_set_before(const struct backup_set *s, const struct backup_entry *f)
{
    return file_at(s, s->before[f - s->files]);
}

const struct backup_entry *backup_set_last_base(const struct backup_set *s, struct shard_id shard)
{
    if (s->n == 0 || shard.v > SHARDS_MAX) {
        return NULL;
    }
    return file_at(s, s->bases[shard.v]);
}

uint64_t backup_entry_id(const struct backup_entry *full)
{
    return hash_stable(full->name, strlen(full->name)) | 1;
}

void backup_set_series_fill(struct backup_set *s)
{
    for (size_t i = 0; i < s->n; i++) {
        struct backup_entry *f = &s->files[i];
        const struct backup_entry *before = backup_set_before(s, f);
        if (f->series == 0 && f->kind == BACKUP_FULL) {
            f->series = backup_entry_id(f);
        } else if (f->series == 0 && before != NULL) {
            f->series = before->series;
        }
    }
}

uint64_t backup_set_reach_ms(const struct backup_set *s)
{
    uint64_t reach_ms = UINT64_MAX;
    for (struct shard_id shard = {0}; shard.v <= s->shards; shard.v++) {
        const struct backup_entry *tip = backup_set_tip(s, shard);
        if (tip != NULL) {
            reach_ms = u64_min(reach_ms, tip->wall_ms);
        }
    }
    return reach_ms;
}

bool backup_name_is_valid(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        const uint8_t c = name.p[i];
        if (!((c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || c == '-' || (c == '.' && i > 0))) {
            return false;
        }
    }
    return name.n > 0 && name.n <= BACKUP_NAME_BYTES_MAX;
}

uint32_t backup_set_number(struct backup_set *s)
{
    if (backup_set_is_encrypted(s)) {
        return backup_parts_number(&s->objects);
    }
    return (uint32_t)s->n + 1;
}

void backup_set_name(const struct backup_set *s, uint32_t number, struct backup_entry *io_file)
{
    if (backup_set_is_encrypted(s)) {
        backup_parts_name(&s->objects, number, io_file);
    } else {
        snprintf(io_file->name, sizeof(io_file->name), "%05u-%08u.%s", io_file->shard.v, number,
                 backup_kind_name(io_file->kind));
    }
}

bool backup_set_name_is_later(const struct backup_set *s, const char *name)
{
    struct slice rest = slice_str(name);
    uint64_t shard;
    uint64_t number;
    return slice_u64(piece_cut(&rest, '-'), &shard) == OK && slice_u64(piece_cut(&rest, '.'), &number) == OK &&
           (slice_eq_str(rest, "base") || slice_eq_str(rest, "log")) && number > s->n;
}

uint32_t backup_set_first_shards(const struct backup_set *s)
{
    uint32_t shards = s->shards;
    for (size_t i = 0; i < s->n; i++) {
        const struct backup_entry *f = &s->files[i];
        if (f->wall_ms == 0 && f->index == 1 && f->shard.v > 1 && f->shard.v <= shards) {
            shards = f->shard.v - 1;
        }
    }
    return shards;
}

uint64_t backup_set_index_max(const struct backup_set *s, struct shard_id shard)
{
    uint64_t max = 0;
    for (const struct backup_entry *f = backup_set_tip(s, shard); f != NULL; f = backup_set_before(s, f)) {
        max = u64_max(max, f->index);
    }
    return max;
}

static enum err explain_time(struct buf *why, struct shard_id shard, const char *what, uint64_t wall_ms)
{
    char text[BACKUP_TIME_BYTES];
    backup_time_text(wall_ms, text);
    return EXPLAIN(why, ERR_INVAL, "shard %u: %s %s", shard.v, what, text);
}

/* The time lies behind `reached`, the end of a full backup's logs. A later full backup ends the gap. */
static enum err explain_unreached(const struct backup_set *s, const struct backup_entry *reached, struct buf *why)
{
    const struct backup_entry *later = NULL;
    char begin[BACKUP_TIME_BYTES];
    char end[BACKUP_TIME_BYTES];
    for (const struct backup_entry *f = backup_set_tip(s, reached->shard); f != NULL && f != reached;
         f = backup_set_before(s, f)) {
        later = f;
    }
    if (later == NULL) {
        return explain_time(why, reached->shard, "the backup only reaches up to", reached->wall_ms);
    }
    backup_time_text(reached->wall_ms, begin);
    backup_time_text(later->wall_ms + 999, end); /* the first whole second that can be restored */
    return EXPLAIN(why, ERR_INVAL,
                   "shard %u: cannot restore to the requested time, because it falls in a gap of the backup, from %s "
                   "to %s; choose a time before or after the gap",
                   reached->shard.v, begin, end);
}

void backup_plan_fini(struct backup_plan *p)
{
    if (p->logs != NULL) {
        mem_free(p->logs - p->n_earlier);
    }
    p->logs = NULL;
}

/* Returns the latest full backup of a series that is not after until_ms, else the earliest, else NULL. `head` is the
 * one that began the series, or NULL if that is in a chain which was not loaded. */
static const struct backup_entry *series_full_choose(const struct backup_set *s, const struct backup_entry *head,
                                                     const struct backup_entry *last, uint64_t until_ms)
{
    const struct backup_entry *chosen = head;
    for (const struct backup_entry *b = backup_set_last_base(s, last->shard); b != NULL; b = backup_set_before(s, b)) {
        if (b->series == last->series && b->wall_ms <= until_ms) {
            return b;
        }
        if (b->series == last->series && head == NULL) {
            chosen = b;
        }
    }
    return chosen;
}

/* Finds the latest full backup that is not after until_ms, else the earliest, and counts the logs of its series.
 * *out_last: the last of them. */
static void find_full(const struct backup_set *s, const struct backup_entry *tip, uint64_t until_ms,
                      struct backup_plan *p, const struct backup_entry **out_last)
{
    while (tip != NULL && (p->full == NULL || p->full->wall_ms > until_ms)) {
        const struct backup_entry *head = tip;
        size_t logs = 0;
        for (; head != NULL && head->kind != BACKUP_FULL; head = backup_set_before(s, head)) {
            logs++;
        }
        const struct backup_entry *full = series_full_choose(s, head, tip, until_ms);
        if (full != NULL) {
            *p = (struct backup_plan){.full = full, .n_all = logs};
            *out_last = tip;
        }
        tip = head != NULL ? backup_set_before(s, head) : NULL;
    }
}

static void replaced_logs_skip(struct backup_plan *p)
{
    while (p->full->beside_log && p->n_all > 1 && p->logs[0]->index <= p->full->index &&
           p->logs[0]->wall_ms <= p->full->wall_ms) {
        p->logs++;
        p->n_all--;
        p->n_earlier++;
    }
}

enum err backup_set_plan(const struct backup_set *s, struct shard_id shard, uint64_t until_ms, struct backup_plan *out,
                         struct buf *why)
{
    struct backup_plan p = {.full = NULL};
    const struct backup_entry *f = NULL;
    find_full(s, backup_set_tip(s, shard), until_ms, &p, &f);
    if (p.full == NULL) {
        return EXPLAIN(why, ERR_NOTFOUND, "shard %u: the backup contains no data for this shard", shard.v);
    }
    if (p.full->wall_ms > until_ms) {
        return explain_time(why, shard, "the earliest time that the backup reaches back to is", p.full->wall_ms);
    }
    p.logs = mem_calloc(p.n_all + 1, sizeof(const struct backup_entry *));
    TRY_ALLOC(p.logs);
    for (size_t i = p.n_all; i > 0; i--, f = backup_set_before(s, f)) {
        p.logs[i - 1] = f;
    }
    replaced_logs_skip(&p);
    const struct backup_entry *tip = p.full;
    while (p.n_logs < p.n_all && (tip == p.full || tip->wall_ms < until_ms)) {
        tip = p.logs[p.n_logs++];
    }
    if (until_ms != BACKUP_NOW && tip->wall_ms < until_ms) {
        backup_plan_fini(&p);
        return explain_unreached(s, tip, why);
    }
    *out = p;
    return OK;
}

bool backup_set_covers(const struct backup_set *s, uint64_t until_ms)
{
    SCOPED_BUF(ignored, BACKUP_WHY_BYTES_MAX);
    for (struct shard_id shard = {0}; shard.v <= s->shards; shard.v++) {
        SCOPED(backup_plan_fini) struct backup_plan plan = {.full = NULL};
        if (backup_set_plan(s, shard, until_ms, &plan, &ignored) != OK) {
            return false;
        }
    }
    return true;
}

/* --- what full backups lack --- */

const struct backup_entry *backup_set_lacking(const struct backup_set *s, struct shard_id shard, uint64_t until_ms)
{
    struct backup_plan p = {.full = NULL};
    const struct backup_entry *last;
    find_full(s, backup_set_tip(s, shard), until_ms, &p, &last);
    if (p.full == NULL || p.full->left_out == 0) {
        return NULL;
    }
    return p.full;
}

bool backup_set_lacks(const struct backup_set *s)
{
    for (struct shard_id shard = {0}; shard.v <= s->shards; shard.v++) {
        if (backup_set_lacking(s, shard, BACKUP_NOW) != NULL) {
            return true;
        }
    }
    return false;
}

enum err backup_set_lack_add(struct backup_set *s, struct slice file, struct slice text)
{
    if (s->lacks.base == NULL) {
        buf_init(&s->lacks, BACKUP_MANIFEST_BYTES_MAX);
    }
    TRY(buf_append_slice(&s->lacks, file));
    TRY(buf_append(&s->lacks, " ", 1));
    TRY(buf_append_slice(&s->lacks, text));
    return buf_append(&s->lacks, "\n", 1);
}

bool backup_set_lack_next(struct slice *io_lacks, const struct backup_entry *file, struct slice *out_text)
{
    while (io_lacks->n > 0) {
        *out_text = piece_cut(io_lacks, '\n');
        if (slice_eq_str(piece_cut(out_text, ' '), file->name)) {
            return true;
        }
    }
    return false;
}
