#include "storage/backup/encrypted/merge.h"

#include <pthread.h>

#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "replication/log/saved.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"

/* --- which logs --- */

static bool is_small_log(const struct backup_entry *f, uint64_t small_bytes)
{
    return f != NULL && f->may_merge && f->bytes < small_bytes;
}

/* A log that was saved only up to some entry has the time of the file before it. A restore knows it by that, so a
 * merged file must not end with one. */
static bool ends_group(const struct backup_set *set, const struct backup_entry *f, uint64_t small_bytes)
{
    const struct backup_entry *before = backup_set_before(set, f);
    return is_small_log(f, small_bytes) && is_small_log(before, small_bytes) && f->wall_ms > before->wall_ms;
}

bool merge_group_next(const struct backup_set *set, uint64_t small_bytes, const struct backup_entry **io_file,
                      struct merge_group *out)
{
    const struct backup_entry *f = *io_file;
    uint64_t raw_bytes = 0;
    while (f != NULL && !ends_group(set, f, small_bytes)) {
        f = backup_set_before(set, f);
    }
    if (f == NULL) {
        return false;
    }
    *out = (struct merge_group){.first = f, .last = f, .merged = *f};
    for (; is_small_log(f, small_bytes); f = backup_set_before(set, f)) {
        if (backup_entry_is_stored(f) && out->n_stored++ == 0) {
            out->merged = *f;
        }
        out->first = f;
        raw_bytes += f->raw_bytes;
    }
    out->merged.first = out->first->first;
    out->merged.wall_ms = out->last->wall_ms;
    out->merged.raw_bytes = raw_bytes;
    *io_file = f;
    return true;
}

/* --- replacing --- */

static bool ends_with(const struct backup_entry *merged, const struct backup_entry *f)
{
    return f->may_merge && f->series == merged->series && f->index == merged->index && f->term == merged->term &&
           f->wall_ms == merged->wall_ms && (f->last_ms == 0 || f->last_ms == merged->last_ms);
}

/* replacements: by file of `from`, the file that takes its place, or NULL if it is dropped. */
static void covered_replace(const struct backup_set *from, const struct backup_entry *merged,
                            const struct backup_entry **replacements)
{
    const struct backup_entry *last = backup_set_tip(from, merged->shard);
    const struct backup_entry *end;
    uint64_t raw_bytes = 0;
    uint64_t first = 0;
    while (last != NULL && !ends_with(merged, last)) {
        last = backup_set_before(from, last);
    }
    for (end = last; end != NULL && end->may_merge && end->first >= merged->first; end = backup_set_before(from, end)) {
        raw_bytes += end->raw_bytes;
        first = end->first;
    }
    if (last == NULL || first != merged->first || raw_bytes != merged->raw_bytes) {
        return;
    }
    for (const struct backup_entry *f = last; f != end; f = backup_set_before(from, f)) {
        replacements[f - from->files] = f == last ? merged : NULL;
    }
}

static void replacements_free(const struct backup_entry ***all)
{
    mem_free(*all);
}

enum err merge_apply(const struct backup_set *from, const struct backup_set *merged, struct backup_set *to)
{
    SCOPED(replacements_free) const struct backup_entry **replacements = mem_calloc(from->n + 1, sizeof(void *));
    TRY_ALLOC(replacements);
    for (size_t i = 0; i < from->n; i++) {
        replacements[i] = &from->files[i];
    }
    for (size_t i = 0; i < merged->n; i++) {
        covered_replace(from, &merged->files[i], replacements);
    }
    for (size_t i = 0; i < from->n; i++) {
        if (replacements[i] != NULL) {
            TRY(backup_set_add(to, replacements[i]));
        }
    }
    return OK;
}

/* --- merging by downloading --- */

struct merging {
    const struct backup_set *from;
    struct backup_objects *objects;
    pthread_mutex_t lock; /* For `merged`. */
    struct backup_set merged;
};

static void merging_fini(struct merging *m)
{
    backup_set_fini(&m->merged);
}

struct merged_file {
    struct backup_parts parts;
    struct backup_writer *writer;
    uint64_t records;
};

static void merged_file_fini(struct merged_file *f)
{
    backup_writer_free(f->writer);
    backup_parts_fini(&f->parts);
}

/* A writer takes less than a block at once. */
static enum err block_copy(struct merged_file *to, struct slice block)
{
    while (block.n > 0) {
        const struct slice before = block;
        struct repl_entry entry;
        if (saved_entry_get(&block, &entry) != OK) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(backup_writer_add(to->writer, slice_sub(before, 0, before.n - block.n)));
        to->records++;
    }
    return OK;
}

static enum err source_copy(struct merged_file *to, struct backup_source *from, struct buf *why)
{
    if (to->writer == NULL) {
        TRY(backup_writer_open(backup_reader_head(from->reader), backup_parts_write, &to->parts, &to->writer));
    }
    for (;;) {
        struct slice block;
        const enum err e = backup_source_next(from, &block, why);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(e);
        TRY(block_copy(to, block));
    }
}

static enum err logs_copy(const struct merging *m, struct merge_group *group, struct buf *why)
{
    struct backup_entry *io = &group->merged;
    SCOPED(merged_file_fini) struct merged_file to = {.writer = NULL};
    SCOPED(backup_numbers_fini) struct backup_numbers places = {.at = NULL};
    backup_parts_name(m->objects, backup_parts_number(m->objects), io);
    backup_parts_init_writing(&to.parts, m->objects, io, why);
    for (const struct backup_entry *f = group->last; f != NULL && f >= group->first;
         f = backup_set_before(m->from, f)) {
        if (backup_entry_is_stored(f)) {
            TRY(backup_numbers_add(&places, (uint64_t)(f - m->from->files)));
        }
    }
    while (places.n > 0) {
        struct backup_source from;
        TRY(backup_source_open(m->objects->url, m->from, &m->from->files[places.at[--places.n]], &from, why));
        const enum err e = source_copy(&to, &from, why);
        backup_source_close(&from);
        TRY(e);
    }
    const struct backup_end end = {.index = io->index, .term = io->term, .wall_ms = io->wall_ms, .records = to.records};
    TRY(backup_writer_end(to.writer, &end));
    io->bytes = backup_writer_bytes(to.writer);
    io->crc = backup_writer_crc(to.writer);
    return backup_parts_end(&to.parts);
}

static enum err shard_merge(void *user, size_t shard, struct buf *why)
{
    struct merging *m = user;
    struct merge_group group;
    const struct backup_entry *f = backup_set_tip(m->from, (struct shard_id){(uint32_t)shard});
    while (merge_group_next(m->from, m->objects->object_bytes / 2, &f, &group)) {
        if (group.n_stored > 1) {
            TRY(logs_copy(m, &group, why));
        }
        pthread_mutex_lock(&m->lock);
        const enum err e = backup_set_add(&m->merged, &group.merged);
        pthread_mutex_unlock(&m->lock);
        TRY(e);
    }
    return OK;
}

enum err merge_logs(const struct backup_set *from, struct backup_set *to, struct buf *why)
{
    SCOPED(merging_fini) struct merging m = {.from = from, .objects = &to->objects, .lock = PTHREAD_MUTEX_INITIALIZER};
    TRY(backup_parallel(to->objects.threads, (size_t)from->shards + 1, shard_merge, &m, why));
    return merge_apply(from, &m.merged, to);
}
