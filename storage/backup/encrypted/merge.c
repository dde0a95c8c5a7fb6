#include "storage/backup/encrypted/merge.h"

#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "replication/log/saved.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_numbers.h"
#include "storage/backup/backup_parallel.h"

struct merging {
    const struct backup_set *from;
    struct backup_objects *objects;
    struct backup_entry *results; /* by file: what takes its place; all zero: nothing does */
};

static void merging_fini(struct merging *m)
{
    mem_free(m->results);
}

/* --- a merged file --- */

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

/* places: of the logs, the newest first. */
static enum err logs_copy(const struct merging *m, const struct backup_numbers *places, struct backup_entry *io,
                          struct buf *why)
{
    SCOPED(merged_file_fini) struct merged_file to = {.writer = NULL};
    backup_parts_name(m->objects, io);
    backup_parts_init(&to.parts, m->objects, io, why);
    io->raw_bytes = 0;
    for (size_t i = places->n; i > 0; i--) {
        const struct backup_entry *log = &m->from->files[places->at[i - 1]];
        struct backup_source from;
        TRY(backup_source_open(m->objects->url, m->from, log, &from, why));
        const enum err e = source_copy(&to, &from, why);
        backup_source_close(&from);
        TRY(e);
        io->raw_bytes += log->raw_bytes;
    }
    const struct backup_end end = {.index = io->index, .term = io->term, .wall_ms = io->wall_ms, .records = to.records};
    TRY(backup_writer_end(to.writer, &end));
    io->bytes = backup_writer_bytes(to.writer);
    io->crc = backup_writer_crc(to.writer);
    return backup_parts_end(&to.parts);
}

/* --- which logs --- */

static bool is_small_log(const struct merging *m, const struct backup_entry *f)
{
    return f != NULL && f->may_merge && f->bytes < m->objects->object_bytes / 2;
}

/* A log that was saved only up to some entry has the time of the file before it. A restore knows it by that, so a
 * merged file must not end with one. */
static bool ends_series(const struct merging *m, const struct backup_entry *f)
{
    const struct backup_entry *before = backup_set_before(m->from, f);
    return is_small_log(m, f) && is_small_log(m, before) && f->wall_ms > before->wall_ms;
}

/* Merges the series that ends with *io_file, and steps to the file before it. */
static enum err series_merge(const struct merging *m, const struct backup_entry **io_file, struct buf *why)
{
    const struct backup_entry *last = *io_file;
    struct backup_entry *result = &m->results[last - m->from->files];
    SCOPED(backup_numbers_fini) struct backup_numbers stored = {.at = NULL};
    for (; is_small_log(m, *io_file); *io_file = backup_set_before(m->from, *io_file)) {
        if (backup_entry_is_stored(*io_file)) {
            TRY(backup_numbers_add(&stored, (uint64_t)(*io_file - m->from->files)));
        }
        result->first = (*io_file)->first;
    }
    if (stored.n > 1) {
        return logs_copy(m, &stored, result, why);
    }
    if (stored.n == 1) {
        *result = m->from->files[stored.at[0]];
        result->wall_ms = last->wall_ms;
    }
    return OK;
}

static enum err shard_merge(void *user, size_t shard, struct buf *why)
{
    const struct merging *m = user;
    for (const struct backup_entry *f = backup_set_tip(m->from, (struct shard_id){(uint32_t)shard}); f != NULL;) {
        m->results[f - m->from->files] = *f;
        if (ends_series(m, f)) {
            TRY(series_merge(m, &f, why));
        } else {
            f = backup_set_before(m->from, f);
        }
    }
    return OK;
}

enum err merge_logs(const struct backup_set *from, struct backup_set *to, struct buf *why)
{
    SCOPED(merging_fini) struct merging m = {.from = from, .objects = &to->objects};
    m.results = mem_calloc(from->n + 1, sizeof(*m.results));
    TRY_ALLOC(m.results);
    TRY(backup_parallel(to->objects.threads, (size_t)from->shards + 1, shard_merge, &m, why));
    for (size_t i = 0; i < from->n; i++) {
        if (m.results[i].kind != 0) {
            TRY(backup_set_add(to, &m.results[i]));
        }
    }
    return OK;
}
