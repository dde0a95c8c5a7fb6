/* Reads a file that a manifest names, and compares both. */
#include <stdio.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "storage/backup/backup_format.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"

static enum err backup_source_explain(struct buf *why, enum err e, const char *path, const char *what)
{
    return EXPLAIN(why, e, "%s: %s", path, what);
}

/* The cluster id is not compared for a file of an earlier chain. After a promotion, such a file carries the id of the
 * replaced site. */
static bool head_agrees(const struct backup_head *h, const struct backup_set *set, const struct backup_entry *f)
{
    return h->kind == f->kind && (u128_eq(&h->cluster, &set->cluster) || f->chain_s != 0) && h->shards <= set->shards &&
           h->shard.v == f->shard.v && h->first == f->first;
}

/* The reader only knows that it could not read. The reason of the objects replaces what it has said since `said`. */
static enum err reason_replace(const struct backup_source *s, enum err e, size_t said, struct buf *why)
{
    if (s->parts_why.len > 0) {
        buf_truncate(why, said);
        TRY(buf_append_slice(why, buf_slice(&s->parts_why)));
    }
    return e;
}

static enum err source_reader_open(const char *dir, struct backup_source *s, struct buf *why)
{
    const size_t said = why->len;
    if (!backup_set_is_encrypted(s->set)) {
        snprintf(s->path, sizeof(s->path), "%s/%s", dir, s->entry->name);
        TRY(backup_io_open(dir, s->entry->name, &s->fd, why));
        return backup_reader_open(s->path, backup_fd_read, &s->fd, &s->reader, why);
    }
    buf_init(&s->parts_why, BACKUP_WHY_BYTES_MAX);
    backup_parts_init_reading(&s->parts, &s->set->objects, s->entry, &s->parts_why);
    snprintf(s->path, sizeof(s->path), "%s/%s%s", s->set->objects.url, s->parts.objects.prefix, s->parts.stem);
    return reason_replace(s, backup_reader_open(s->path, backup_parts_read, &s->parts, &s->reader, why), said, why);
}

static enum err source_begin(const char *dir, struct backup_source *s, struct buf *why)
{
    const enum err e = source_reader_open(dir, s, why);
    if (e == ERR_NOTFOUND) {
        return backup_source_explain(why, ERR_HERE(ERR_CORRUPT), s->path, "at byte 0: the file is empty");
    }
    TRY(e);
    if (!head_agrees(backup_reader_head(s->reader), s->set, s->entry)) {
        return backup_source_explain(why, ERR_HERE(ERR_CORRUPT), s->path,
                                     "at byte 0: the file does not match the manifest");
    }
    return OK;
}

enum err backup_source_open(const char *dir, const struct backup_set *set, const struct backup_entry *entry,
                            struct backup_source *out, struct buf *why)
{
    *out = (struct backup_source){.set = set, .fd = -1, .entry = entry};
    const enum err e = source_begin(dir, out, why);
    if (e != OK) {
        backup_source_close(out);
    }
    return e;
}

/* ERR_NOTFOUND: the file ends as the manifest says. A log that was merged with empty ones has their time there. */
static enum err compare_end(struct backup_source *s, struct buf *why)
{
    const struct backup_end *end = backup_reader_end(s->reader);
    const struct backup_entry *f = s->entry;
    TRY(backup_reader_expect_eof(s->reader, why));
    bool same = end->index == f->index && end->term == f->term && (end->wall_ms == f->wall_ms || f->may_merge) &&
                backup_reader_bytes(s->reader) == f->bytes && backup_reader_crc(s->reader) == f->crc;
    if (!same) {
        return backup_source_explain(why, ERR_HERE(ERR_CORRUPT), s->path, "the file does not match the manifest");
    }
    return ERR_NOTFOUND;
}

enum err backup_source_next(struct backup_source *s, struct slice *out, struct buf *why)
{
    const size_t said = why->len;
    enum err e = backup_reader_next(s->reader, out, why);
    if (e == ERR_NOTFOUND) {
        return compare_end(s, why);
    }
    TRY(reason_replace(s, e, said, why));
    backup_set_progress(s->set, out->n);
    return OK;
}

void backup_source_close(struct backup_source *s)
{
    backup_reader_free(s->reader);
    backup_parts_fini(&s->parts);
    buf_fini(&s->parts_why);
    if (s->fd >= 0) {
        (void)close(s->fd); /* only read from */
    }
}

enum err backup_source_raw_bytes(const char *dir, const struct backup_set *set, const struct backup_entry *entry,
                                 uint64_t *out, struct buf *why)
{
    uint8_t end[BACKUP_END_BYTES];
    int fd;
    if (backup_set_is_encrypted(set)) {
        *out = entry->raw_bytes;
        return OK;
    }
    TRY(backup_io_open(dir, entry->name, &fd, why));
    ssize_t n = pread(fd, end, sizeof(end), (off_t)(entry->bytes - sizeof(end)));
    (void)close(fd); /* only read from */
    if (n != (ssize_t)sizeof(end) || end[0] != BACKUP_TAG_END || get_le32(end + 52) != crc32c(0, end, 52)) {
        return EXPLAIN(why, ERR_HERE(ERR_CORRUPT), "%s/%s: the end record is damaged or missing", dir, entry->name);
    }
    *out = get_le64(end + 40);
    return OK;
}
