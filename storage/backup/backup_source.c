/* Reads a file that a manifest names, and compares both. */
#include <stdio.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "storage/backup/backup_format.h"
#include "storage/backup/backup_io.h"

static enum err explain(struct buf *why, enum err e, const char *path, const char *what)
{
    return EXPLAIN(why, e, "%s: %s", path, what);
}

static bool head_agrees(const struct backup_head *h, const struct backup_set *set, const struct backup_entry *f)
{
    return h->kind == f->kind && u128_eq(&h->cluster, &set->cluster) && h->shards <= set->shards &&
           h->shard.v == f->shard.v && h->first == f->first;
}

enum err backup_source_open(const char *dir, const struct backup_set *set, const struct backup_entry *entry,
                            struct backup_source *out, struct buf *why)
{
    snprintf(out->path, sizeof(out->path), "%s/%s", dir, entry->name);
    out->entry = entry;
    TRY(backup_io_open(dir, entry->name, &out->fd, why));
    enum err e = backup_reader_open(out->path, backup_fd_read, &out->fd, &out->reader, why);
    if (e != OK) {
        (void)close(out->fd); /* only read from */
    }
    if (e == ERR_NOTFOUND) {
        return explain(why, ERR_CORRUPT, out->path, "at byte 0: the file is empty");
    }
    TRY(e);
    if (!head_agrees(backup_reader_head(out->reader), set, entry)) {
        backup_source_close(out);
        return explain(why, ERR_CORRUPT, out->path, "at byte 0: another file than the manifest says");
    }
    return OK;
}

/* ERR_NOTFOUND: the file ends as the manifest says. */
static enum err compare_end(struct backup_source *s, struct buf *why)
{
    const struct backup_end *end = backup_reader_end(s->reader);
    const struct backup_entry *f = s->entry;
    TRY(backup_reader_expect_eof(s->reader, why));
    bool same = end->index == f->index && end->term == f->term && end->wall_ms == f->wall_ms &&
                backup_reader_bytes(s->reader) == f->bytes && backup_reader_crc(s->reader) == f->crc;
    if (!same) {
        return explain(why, ERR_CORRUPT, s->path, "another file than the manifest says");
    }
    return ERR_NOTFOUND;
}

enum err backup_source_next(struct backup_source *s, struct slice *out, struct buf *why)
{
    enum err e = backup_reader_next(s->reader, out, why);
    if (e == ERR_NOTFOUND) {
        return compare_end(s, why);
    }
    return e;
}

void backup_source_close(struct backup_source *s)
{
    backup_reader_free(s->reader);
    (void)close(s->fd); /* only read from */
}

enum err backup_source_raw_bytes(const char *dir, const struct backup_entry *entry, uint64_t *out, struct buf *why)
{
    uint8_t end[BACKUP_END_BYTES];
    int fd;
    TRY(backup_io_open(dir, entry->name, &fd, why));
    ssize_t n = pread(fd, end, sizeof(end), (off_t)(entry->bytes - sizeof(end)));
    (void)close(fd); /* only read from */
    if (n != (ssize_t)sizeof(end) || end[0] != BACKUP_TAG_END || get_le32(end + 52) != crc32c(0, end, 52)) {
        return EXPLAIN(why, ERR_CORRUPT, "%s/%s: the end record is damaged or missing", dir, entry->name);
    }
    *out = get_le64(end + 40);
    return OK;
}
