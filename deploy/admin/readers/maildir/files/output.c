#include "deploy/admin/readers/maildir/files/output.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/piece.h"

#define IGNORED_REASON_BYTES 64

static bool needs_owner(const struct tree_dir *d)
{
    return d->owner != 0 && geteuid() == 0;
}

enum err output_sync(const struct tree_dir *d, struct buf *why)
{
    return fsync(d->fd) == 0 ? OK : tree_fail(d, "", why);
}

enum err output_directory(const struct tree_dir *parent, const char *path, struct tree_dir *out, struct buf *why)
{
    struct slice rest = slice_str(path);
    const struct slice first = piece_cut(&rest, '/');
    char name[NAME_MAX + 2]; /* the system refuses one that is too long */
    (void)snprintf(name, sizeof(name), "%.*s", (int)first.n, (const char *)first.p);
    const bool makes = first.n > 0 && !tree_has(parent, name);
    if (makes && mkdirat(parent->fd, name, 0700) != 0) {
        return tree_fail(parent, name, why);
    }
    SCOPED_DIR(child);
    TRY(tree_open(parent, name, &child, why));
    if (makes && needs_owner(parent) && fchown(child.fd, parent->owner, parent->group) != 0) {
        return tree_fail(parent, name, why);
    }
    if (makes) {
        TRY(output_sync(parent, why));
    }
    if (rest.n > 0) {
        return output_directory(&child, (const char *)rest.p, out, why);
    }
    *out = child;
    child.fd = -1;
    return OK;
}

enum err output_remove(const struct tree_dir *d, const char *name, struct buf *why)
{
    if (unlinkat(d->fd, name, 0) != 0 && errno != ENOENT) {
        return tree_fail(d, name, why);
    }
    return OK;
}

static bool write_whole(int fd, struct slice bytes)
{
    while (bytes.n > 0) {
        const ssize_t n = write(fd, bytes.p, bytes.n);
        if (n >= 0) {
            bytes = slice_sub(bytes, (size_t)n, bytes.n);
        } else if (errno != EINTR) {
            return false;
        }
    }
    return true;
}

enum err output_begin(const struct tree_dir *d, const char *name, struct slice bytes, const int64_t *modified_s,
                      struct buf *why)
{
    TRY(output_remove(d, name, why));
    const int fd = openat(d->fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return tree_fail(d, name, why);
    }
    struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_nsec = UTIME_OMIT}};
    if (modified_s != NULL) {
        times[1] = (struct timespec){.tv_sec = *modified_s};
    }
    if (!write_whole(fd, bytes) || (needs_owner(d) && fchown(fd, d->owner, d->group) != 0) ||
        futimens(fd, times) != 0) {
        const enum err e = tree_fail(d, name, why);
        (void)close(fd);
        return e;
    }
    (void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    return close(fd) == 0 ? OK : tree_fail(d, name, why); /* NFS reports a failed write here */
}

enum err output_finish(const struct tree_dir *d, const char *name, const struct tree_dir *to, const char *final_name,
                       struct buf *why)
{
    SCOPED(tree_close_fd) const int fd = openat(d->fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fsync(fd) != 0) {
        return tree_fail(d, name, why);
    }
    return renameat(d->fd, name, to->fd, final_name) == 0 ? OK : tree_fail(to, final_name, why);
}

enum err output_replace(const struct tree_dir *d, const char *name, struct slice bytes, struct buf *why)
{
    SCOPED_BUF(present, bytes.n + 1);
    SCOPED_BUF(ignored, IGNORED_REASON_BYTES);
    if (tree_read(d, name, &present, &ignored) == OK && slice_eq(buf_slice(&present), bytes)) {
        return OK;
    }
    TRY(output_begin(d, OUTPUT_TEMPORARY, bytes, NULL, why));
    return output_finish(d, OUTPUT_TEMPORARY, d, name, why);
}

enum err output_link(const struct tree_dir *d, const char *name, const char *target, struct buf *why)
{
    TRY(output_remove(d, OUTPUT_TEMPORARY, why));
    if (symlinkat(target, d->fd, OUTPUT_TEMPORARY) != 0 ||
        (needs_owner(d) && fchownat(d->fd, OUTPUT_TEMPORARY, d->owner, d->group, AT_SYMLINK_NOFOLLOW) != 0) ||
        renameat(d->fd, OUTPUT_TEMPORARY, d->fd, name) != 0) {
        return tree_fail(d, name, why);
    }
    return OK;
}
