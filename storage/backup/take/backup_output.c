#include "storage/backup/take/backup_output.h"

#include <stdio.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/backup/backup_io.h"

enum err backup_pull_explain(const struct backup_pull *p, const char *what, enum err e)
{
    if (e == OK || p->why->len > 0) {
        return e;
    }
    return EXPLAIN(p->why, e, "shard %u: %s: %s", p->shard.v, what, err_text(e));
}

static struct backup_head file_head_of(const struct backup_set *set, enum backup_kind kind, struct shard_id shard)
{
    return (struct backup_head){.kind = kind,
                                .cluster = set->cluster,
                                .shards = set->shards,
                                .shard = shard,
                                .wall_ms = clock_wall_ms(clock_system())};
}

static void file_remove(struct backup_output *o)
{
    char path[BACKUP_PATH_BYTES_MAX];
    if (backup_set_is_encrypted(o->pull->run->cfg->set)) {
        backup_parts_fini(&o->parts);
    } else if (o->pull->run->cfg->dir != NULL) {
        (void)close(o->fd);
        snprintf(path, sizeof(path), "%s/%s", o->pull->run->cfg->dir, o->entry.name);
        (void)unlink(path);
    }
}

static enum err output_create(struct backup_output *o)
{
    struct backup_run *r = o->pull->run;
    pthread_mutex_lock(&r->lock);
    backup_set_name(r->cfg->set, r->number != 0 ? r->number : backup_set_number(r->cfg->set), &o->entry);
    pthread_mutex_unlock(&r->lock);
    if (backup_set_is_encrypted(r->cfg->set)) {
        backup_parts_init_writing(&o->parts, &r->cfg->set->objects, &o->entry, o->pull->why);
        return OK;
    }
    if (r->cfg->dir == NULL) {
        return OK;
    }
    return backup_io_create(r->cfg->dir, o->entry.name, &o->fd, o->pull->why);
}

static enum err output_write(void *ctx, struct slice bytes)
{
    struct backup_output *o = ctx;
    if (backup_set_is_encrypted(o->pull->run->cfg->set)) {
        return backup_parts_write(&o->parts, bytes);
    }
    return backup_fd_write(&o->fd, bytes);
}

enum err backup_output_open(const struct backup_pull *p, const struct backup_entry *after, struct backup_output *out)
{
    const struct backup_take_config *cfg = p->run->cfg;
    struct backup_head head = file_head_of(cfg->set, after == NULL ? BACKUP_FULL : BACKUP_LOG, p->shard);
    if (after != NULL) {
        head.first = after->index + 1;
        head.term_before = after->term;
    }
    memset(out, 0, sizeof(*out));
    out->pull = p;
    out->fd = cfg->stream_fd;
    out->entry.kind = head.kind;
    out->entry.shard = head.shard;
    out->entry.first = head.first;
    TRY(output_create(out));
    enum err e = backup_writer_open(&head, output_write, out, &out->writer);
    if (e != OK) {
        file_remove(out);
    }
    return backup_pull_explain(p, out->entry.name, e);
}

enum err backup_output_add(struct backup_output *o, struct slice records, uint64_t n)
{
    o->records += n;
    o->entry.raw_bytes += records.n;
    backup_set_progress(o->pull->run->cfg->set, records.n);
    return backup_pull_explain(o->pull, o->entry.name, backup_writer_add(o->writer, records));
}

bool backup_output_can_drop(const struct backup_take_config *cfg)
{
    return cfg->dir != NULL || cfg->level >= LEVEL_STREAM_CANCEL;
}

void backup_output_drop(struct backup_output *o)
{
    if (o->writer == NULL) {
        return;
    }
    const struct backup_take_config *cfg = o->pull->run->cfg;
    if (cfg->dir == NULL && backup_output_can_drop(cfg)) {
        /* If this write fails, the stream is broken, and its next write fails too. */
        (void)!backup_writer_end(o->writer, &(struct backup_end){.index = BACKUP_INDEX_CANCELLED});
    }
    backup_writer_free(o->writer);
    o->writer = NULL;
    file_remove(o);
}

/* A log without entries only says that its shard was idle, and the manifest can say that alone. */
static enum err parts_close(struct backup_output *o)
{
    enum err e = OK;
    if (o->entry.kind == BACKUP_LOG && o->records == 0) {
        o->entry.name[0] = '\0';
        o->entry.bytes = o->entry.crc = 0;
    } else {
        e = backup_parts_end(&o->parts);
    }
    backup_parts_fini(&o->parts);
    return e;
}

static enum err output_close(struct backup_output *o, const struct backup_end *end)
{
    TRY(backup_writer_end(o->writer, end));
    o->entry.index = end->index;
    o->entry.term = end->term;
    o->entry.wall_ms = end->wall_ms;
    o->entry.bytes = backup_writer_bytes(o->writer);
    o->entry.crc = backup_writer_crc(o->writer);
    backup_writer_free(o->writer);
    o->writer = NULL;
    if (backup_set_is_encrypted(o->pull->run->cfg->set)) {
        return parts_close(o);
    }
    if (o->pull->run->cfg->dir == NULL) {
        return OK;
    }
    return backup_io_done(o->fd);
}

enum err backup_output_end(struct backup_output *o, uint64_t index, uint64_t term, uint64_t wall_ms)
{
    struct backup_run *r = o->pull->run;
    const struct backup_end end = {.index = index, .term = term, .wall_ms = wall_ms, .records = o->records};
    TRY(backup_pull_explain(o->pull, o->entry.name, output_close(o, &end)));
    pthread_mutex_lock(&r->lock);
    r->taken.full_backups += o->entry.kind == BACKUP_FULL;
    r->taken.logs += o->entry.kind == BACKUP_LOG && backup_entry_is_stored(&o->entry);
    r->taken.raw_bytes += o->entry.raw_bytes;
    r->taken.stored_bytes += o->entry.bytes;
    enum err e = backup_set_add(r->cfg->set, &o->entry);
    pthread_mutex_unlock(&r->lock);
    return backup_pull_explain(o->pull, o->entry.name, e);
}

/* --- the end of a stream --- */

static enum err manifest_stream(struct backup_writer *w, struct slice text, uint64_t records)
{
    const struct backup_end end = {.records = records};
    for (size_t at = 0; at < text.n; at += BACKUP_BLOCK_BYTES / 2) {
        TRY(backup_writer_add(w, slice_sub(text, at, at + BACKUP_BLOCK_BYTES / 2)));
    }
    return backup_writer_end(w, &end);
}

enum err backup_take_stream_end(const struct backup_take_config *cfg)
{
    const struct backup_head head = file_head_of(cfg->set, BACKUP_MANIFEST, (struct shard_id){0});
    struct backup_writer *w;
    int fd = cfg->stream_fd;
    SCOPED_BUF(text, BACKUP_MANIFEST_BYTES_MAX);
    TRY(backup_set_print(cfg->set, &text));
    TRY(backup_writer_open(&head, backup_fd_write, &fd, &w));
    enum err e = manifest_stream(w, buf_slice(&text), cfg->set->n);
    backup_writer_free(w);
    return e;
}
