#include "storage/backup/backup_io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/scope.h"

#define MANIFEST "manifest"

static enum err explain(struct buf *why, enum err e, const char *path, const char *what)
{
    return EXPLAIN(why, e, "%s: %s", path, what);
}

static enum err error_of(int number)
{
    if (number == ENOSPC || number == EDQUOT || number == EFBIG) {
        return ERR_FULL;
    }
    return ERR_HERE(ERR_IO);
}

enum err backup_io_explain(const char *path, struct buf *why)
{
    const int number = errno;
    return explain(why, error_of(number), path, strerror(number));
}

static enum err path_join(const char *dir, const char *name, char out[BACKUP_PATH_BYTES_MAX], struct buf *why)
{
    int n = snprintf(out, BACKUP_PATH_BYTES_MAX, "%s/%s", dir, name);
    if (n <= 0 || n >= BACKUP_PATH_BYTES_MAX) {
        return explain(why, ERR_LIMIT, dir, "the path is too long");
    }
    return OK;
}

enum err backup_fd_write(void *ctx, struct slice bytes)
{
    int fd = *(const int *)ctx;
    while (bytes.n > 0) {
        ssize_t n = write(fd, bytes.p, bytes.n);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return ERR_HERE(error_of(errno));
        }
        bytes = slice_sub(bytes, (size_t)n, bytes.n);
    }
    return OK;
}

enum err backup_fd_read(void *ctx, void *p, size_t n, size_t *out_n)
{
    int fd = *(const int *)ctx;
    ssize_t got;
    do {
        got = read(fd, p, n);
    } while (got < 0 && errno == EINTR);
    if (got < 0) {
        *out_n = 0;
        return ERR_HERE(ERR_IO);
    }
    *out_n = (size_t)got;
    return OK;
}

enum err backup_io_create(const char *dir, const char *name, int *out_fd, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    TRY(path_join(dir, name, path, why));
    *out_fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (*out_fd < 0) {
        return backup_io_explain(path, why);
    }
    return OK;
}

enum err backup_io_open(const char *dir, const char *name, int *out_fd, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    TRY(path_join(dir, name, path, why));
    *out_fd = open(path, O_RDONLY | O_CLOEXEC);
    if (*out_fd < 0) {
        return explain(why, ERR_HERE(ERR_IO), path, strerror(errno));
    }
    return OK;
}

enum err backup_io_done(int fd)
{
    enum err e = OK;
    if (fsync(fd) != 0) {
        e = ERR_HERE(error_of(errno));
    }
    if (close(fd) != 0) {
        return ERR_HERE(error_of(errno));
    }
    return e;
}

/* --- the directory --- */

enum err backup_io_dir_sync(const char *dir, struct buf *why)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return explain(why, ERR_HERE(ERR_IO), dir, strerror(errno));
    }
    bool good = fsync(fd) == 0;
    (void)close(fd); /* only read from */
    if (!good) {
        return explain(why, ERR_HERE(ERR_IO), dir, "cannot be flushed");
    }
    return OK;
}

enum err backup_dir_load(const char *dir, struct backup_set *s, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    backup_set_init(s);
    TRY(path_join(dir, MANIFEST, path, why));
    if (access(path, F_OK) != 0 && errno == ENOENT) {
        return explain(why, ERR_NOTFOUND, dir, "holds no backup (no manifest)");
    }
    SCOPED_BUF(text, BACKUP_MANIFEST_BYTES_MAX);
    TRY(file_read(path, &text, why));
    return backup_set_parse(path, buf_slice(&text), s, why);
}

static enum err fd_write_and_close(int fd, struct slice bytes)
{
    enum err wrote = backup_fd_write(&fd, bytes);
    enum err closed = backup_io_done(fd);
    TRY(wrote);
    return closed;
}

enum err backup_io_replace(const char *dir, const char *name, struct slice bytes, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    char fresh[BACKUP_PATH_BYTES_MAX + sizeof(".new")];
    int fd;
    TRY(path_join(dir, name, path, why));
    snprintf(fresh, sizeof(fresh), "%s.new", path);
    TRY(backup_io_create(dir, fresh + strlen(dir) + 1, &fd, why));
    const enum err e = fd_write_and_close(fd, bytes);
    if (e != OK) {
        (void)unlink(fresh);
        return explain(why, e, path, err_text(e));
    }
    if (rename(fresh, path) != 0) {
        return backup_io_explain(path, why);
    }
    return backup_io_dir_sync(dir, why);
}

enum err backup_dir_save(const char *dir, const struct backup_set *s, struct buf *why)
{
    SCOPED_BUF(text, BACKUP_MANIFEST_BYTES_MAX);
    TRY(backup_set_print(s, &text));
    TRY(backup_io_dir_sync(dir, why));
    return backup_io_replace(dir, MANIFEST, buf_slice(&text), why);
}

static bool name_fits(const char *name, const char *const *patterns)
{
    for (; patterns != NULL && *patterns != NULL; patterns++) {
        if (fnmatch(*patterns, name, 0) == 0) {
            return true;
        }
    }
    return false;
}

/* A fresh ext4 volume has lost+found, and a node that waits for its cluster has written node.claim. */
enum err backup_dir_check_empty(const char *dir, const char *const *ignored, struct buf *why)
{
    static const char *const always[] = {".", "..", "lost+found", "node.claim", "node.claim.[0-9]*", NULL};
    DIR *d = opendir(dir);
    if (d == NULL) {
        return explain(why, ERR_HERE(ERR_IO), dir, strerror(errno));
    }
    const struct dirent *it = readdir(d);
    while (it != NULL && (name_fits(it->d_name, always) || name_fits(it->d_name, ignored))) {
        it = readdir(d);
    }
    const bool empty = it == NULL;
    closedir(d);
    if (!empty) {
        return explain(why, ERR_NONEMPTY, dir, "is not empty");
    }
    return OK;
}

enum err backup_dir_make(const char *dir, struct buf *why)
{
    if (mkdir(dir, 0700) == 0) {
        return OK;
    }
    if (errno != EEXIST) {
        return backup_io_explain(dir, why);
    }
    return backup_dir_check_empty(dir, NULL, why);
}

enum err backup_dir_lock(const char *dir, int *out_fd, struct buf *why)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return explain(why, ERR_HERE(ERR_IO), dir, strerror(errno));
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        (void)close(fd);
        return explain(why, ERR_LOCKED, dir, "another process is working on this backup");
    }
    *out_fd = fd;
    return OK;
}
