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
/* Flushes the names in a directory. ERR_IO. */
MUST_CHECK enum err backup_io_dir_sync(const char *dir, struct buf *why);

/* --- backup_source.c --- */

/* A file that is read and compared with its line in the manifest. */
struct backup_source {
    int fd;
    char path[BACKUP_PATH_BYTES_MAX];
    struct backup_reader *reader;
    const struct backup_entry *entry;
};
MUST_CHECK enum err backup_source_open(const char *dir, const struct backup_set *set, const struct backup_entry *entry,
                                       struct backup_source *out, struct buf *why);
/* As backup_reader_next; at the end also compares with the manifest. */
MUST_CHECK enum err backup_source_next(struct backup_source *s, struct slice *out, struct buf *why);
void backup_source_close(struct backup_source *s);
/* The bytes of the file's rows or entries, as its end record says. Nothing else of the file is read. ERR_IO,
 * ERR_CORRUPT. */
MUST_CHECK enum err backup_source_raw_bytes(const char *dir, const struct backup_entry *entry, uint64_t *out,
                                            struct buf *why);
