/* A backup's files on a file system. All functions block. */
#pragma once

#include "storage/backup/backup_set.h"

/* backup_write_fn and backup_read_fn; ctx is the address of a descriptor. ERR_FULL, ERR_IO. */
MUST_CHECK enum err backup_fd_write(void *ctx, struct slice bytes);
MUST_CHECK enum err backup_fd_read(void *ctx, void *p, size_t n, size_t *out_n);
/* Creates or empties dir/name, or opens it for reading. ERR_IO, ERR_FULL, ERR_LIMIT (the path is too long), with the
 * reason in why. */
MUST_CHECK enum err backup_io_create(const char *dir, const char *name, int *out_fd, struct buf *why);
MUST_CHECK enum err backup_io_open(const char *dir, const char *name, int *out_fd, struct buf *why);
/* Flushes and closes. */
MUST_CHECK enum err backup_io_done(int fd);
/* Writes dir/name atomically and durably, by way of dir/name.new. Errors as above. */
MUST_CHECK enum err backup_io_replace(const char *dir, const char *name, struct slice bytes, struct buf *why);
/* ERR_FULL or ERR_IO, with the path and the reason that errno has. */
MUST_CHECK enum err backup_io_explain(const char *path, struct buf *why);
/* Flushes the names in a directory. ERR_IO. */
MUST_CHECK enum err backup_io_dir_sync(const char *dir, struct buf *why);

/* --- backup_source.c --- */

/* A file that is read and compared with its line in the manifest. It must stay where it is. */
struct backup_source {
    const struct backup_set *set;
    int fd;
    struct backup_parts parts; /* in its place, if the set is encrypted */
    struct buf parts_why;
    char path[BACKUP_PATH_BYTES_MAX];
    struct backup_reader *reader;
    const struct backup_entry *entry;
};
MUST_CHECK enum err backup_source_open(const char *dir, const struct backup_set *set, const struct backup_entry *entry,
                                       struct backup_source *out, struct buf *why);
/* As backup_reader_next; at the end also compares with the manifest. */
MUST_CHECK enum err backup_source_next(struct backup_source *s, struct slice *out, struct buf *why);
/* Whether an error of reading says nothing about the backup: memory is short, or the bucket cannot be used. */
static inline bool backup_error_is_outage(enum err e)
{
    return e == ERR_NOMEM || e == ERR_UNAVAILABLE || e == ERR_PERM;
}
void backup_source_close(struct backup_source *s);
/* The bytes of the file's rows or entries, as the manifest or its end record says. Nothing else of the file is read.
 * ERR_IO, ERR_CORRUPT. */
MUST_CHECK enum err backup_source_raw_bytes(const char *dir, const struct backup_set *set,
                                            const struct backup_entry *entry, uint64_t *out, struct buf *why);
