#include "deploy/admin/readers/maildir/files/tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define LINKS_MAX 16
#define ENTRIES_BYTES_MIN ((size_t)32 * 1024)
#define ENTRIES_BYTES_MAX ((size_t)256 * 1024 * 1024)

/* The way down a path. */
struct descent {
    struct tree_dir at;
    unsigned links_left;
    bool makes;
    struct buf *why;
};

void tree_close_fd(const int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
}

void tree_close(struct tree_dir *d)
{
    tree_close_fd(&d->fd);
    d->fd = -1;
}

static void descent_fini(struct descent *d)
{
    tree_close(&d->at);
}

static const char *slash_between(const char *path, const char *name)
{
    if (path[0] == '\0' || name[0] == '\0' || strcmp(path, "/") == 0) {
        return "";
    }
    return "/";
}

static enum err refuse_entry(const struct tree_dir *d, const char *name, enum err e, const char *reason,
                             struct buf *why)
{
    return EXPLAIN(why, e, "%s%s%s: %s", d->path, slash_between(d->path, name), name, reason);
}

enum err tree_fail(const struct tree_dir *d, const char *name, struct buf *why)
{
    const int number = errno;
    char text[128];
    return refuse_entry(d, name, number == ENOENT ? ERR_NOTFOUND : ERR_HERE(ERR_IO),
                        strerror_r(number, text, sizeof(text)), why);
}

static enum err refuse_link(const struct tree_dir *d, const char *name, struct buf *why)
{
    return refuse_entry(d, name, ERR_PERM, "it is a symbolic link, which is not followed", why);
}

/* --- directories --- */

static void step_into(struct tree_dir *d, int fd, const char *name)
{
    tree_close(d);
    d->fd = fd;
    const size_t n = strlen(d->path);
    (void)snprintf(d->path + n, sizeof(d->path) - n, "%s%s", slash_between(d->path, name), name);
}

static enum err descend(struct descent *d, struct slice path);

static enum err follow_link(struct descent *d, const char *name)
{
    SCOPED(tree_close_fd) const int link = openat(d->at.fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;
    if (link < 0 || fstat(link, &st) != 0) {
        return tree_fail(&d->at, name, d->why);
    }
    if (!S_ISLNK(st.st_mode)) {
        return refuse_entry(&d->at, name, ERR_HERE(ERR_IO), "it is not a directory", d->why);
    }
    if (d->links_left == 0) {
        return refuse_link(&d->at, name, d->why);
    }
    if (st.st_uid != 0 && st.st_uid != geteuid()) {
        return refuse_entry(
            &d->at, name, ERR_PERM,
            "it is a symbolic link of another user; if the link is legitimate, make root its owner (`chown -h`)",
            d->why);
    }
    d->links_left--;
    char target[PATH_MAX];
    const ssize_t n = readlinkat(link, "", target, sizeof(target));
    if (n < 0) {
        return tree_fail(&d->at, name, d->why);
    }
    return descend(d, slice_make(target, (size_t)n));
}

/* O_PATH needs no right to list the directory. */
static enum err descend_once(struct descent *d, const char *name)
{
    const int fd = openat(d->at.fd, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0) {
        step_into(&d->at, fd, name);
        return OK;
    }
    if (errno == ENOTDIR || errno == ELOOP) {
        return follow_link(d, name);
    }
    return tree_fail(&d->at, name, d->why);
}

static enum err make_on_the_way(const struct descent *d, const char *name, mode_t mode)
{
    SCOPED(tree_close_fd) const int fd = openat(d->at.fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || (mkdirat(fd, name, mode) != 0 && errno != EEXIST) || fsync(fd) != 0) {
        return tree_fail(&d->at, name, d->why);
    }
    return OK;
}

static enum err descend(struct descent *d, struct slice path)
{
    if (path.n > 0 && path.p[0] == '/') {
        d->at.path[0] = '\0';
        TRY(descend_once(d, "/"));
    }
    while (path.n > 0) {
        const struct slice part = piece_cut(&path, '/');
        char name[NAME_MAX + 2]; /* the system refuses one that is too long */
        (void)snprintf(name, sizeof(name), "%.*s", (int)part.n, (const char *)part.p);
        if (part.n == 0) {
            continue;
        }
        if (d->makes && !tree_has(&d->at, name)) {
            TRY(make_on_the_way(d, name, path.n == 0 ? 0700 : 0755));
        }
        TRY(descend_once(d, name));
    }
    return OK;
}

static enum err arrive(const struct descent *d, struct tree_dir *out)
{
    const int fd = openat(d->at.fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return tree_fail(&d->at, "", d->why);
    }
    *out = d->at;
    out->fd = fd;
    return OK;
}

static enum err open_from_top(struct slice operators, struct slice rest, struct descent *d, struct tree_dir *out)
{
    TRY(descend(d, operators));
    d->links_left = 0;
    while (rest.n > 0 && rest.p[0] == '/') {
        rest = slice_sub(rest, 1, rest.n);
    }
    TRY(descend(d, rest));
    struct stat st;
    if (fstatat(d->at.fd, ".", &st, 0) != 0) {
        return tree_fail(&d->at, "", d->why);
    }
    d->at.owner = st.st_uid;
    d->at.group = st.st_gid;
    return arrive(d, out);
}

enum err tree_open_path(const char *path, size_t operator_bytes, struct tree_dir *out, struct buf *why)
{
    SCOPED(descent_fini) struct descent d = {.at.fd = AT_FDCWD, .links_left = LINKS_MAX, .why = why};
    const struct slice all = slice_str(path);
    return open_from_top(slice_sub(all, 0, operator_bytes), slice_sub(all, operator_bytes, all.n), &d, out);
}

enum err tree_make_path(const char *path, struct tree_dir *out, struct buf *why)
{
    SCOPED(descent_fini) struct descent d = {.at.fd = AT_FDCWD, .links_left = LINKS_MAX, .makes = true, .why = why};
    return open_from_top(slice_str(path), slice_str(""), &d, out);
}

enum err tree_open(const struct tree_dir *parent, const char *path, struct tree_dir *out, struct buf *why)
{
    SCOPED(descent_fini) struct descent d = {.at = *parent, .why = why};
    d.at.fd = fcntl(parent->fd, F_DUPFD_CLOEXEC, 0);
    if (d.at.fd < 0) {
        return tree_fail(parent, "", why);
    }
    TRY(descend(&d, slice_str(path)));
    return arrive(&d, out);
}

void tree_names_fini(struct tree_names *names)
{
    buf_fini(&names->entries);
}

/* A local file system lets no rename happen during one getdents. So the buffer is meant to hold the whole directory. */
enum err tree_names(const struct tree_dir *d, struct tree_names *out, struct buf *why)
{
    struct stat st;
    if (fstat(d->fd, &st) != 0 || lseek(d->fd, 0, SEEK_SET) != 0) {
        return tree_fail(d, "", why);
    }
    size_t room = size_min(2 * (size_t)st.st_size, ENTRIES_BYTES_MAX) + ENTRIES_BYTES_MIN;
    for (;; room = ENTRIES_BYTES_MIN) {
        uint8_t *to;
        const enum err e = buf_reserve(&out->entries, room, &to);
        if (e != OK) {
            return refuse_entry(d, "", e, "the directory has too many files", why);
        }
        const ssize_t n = getdents64(d->fd, to, room);
        if (n < 0) {
            return tree_fail(d, "", why);
        }
        if (n == 0) {
            return OK;
        }
        buf_commit(&out->entries, (size_t)n);
    }
}

const char *tree_next(struct tree_names *names)
{
    while (names->at < names->entries.len) {
        const uint8_t *entry = buf_slice(&names->entries).p + names->at;
        unsigned short bytes;
        memcpy(&bytes, entry + offsetof(struct dirent64, d_reclen), sizeof(bytes));
        names->at += bytes;
        const char *name = (const char *)entry + offsetof(struct dirent64, d_name);
        if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0) {
            return name;
        }
    }
    return NULL;
}

/* --- files --- */

bool tree_has(const struct tree_dir *d, const char *name)
{
    struct stat st;
    return fstatat(d->fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT;
}

enum err tree_stat(const struct tree_dir *d, const char *name, struct stat *out, struct buf *why)
{
    if (fstatat(d->fd, name, out, AT_SYMLINK_NOFOLLOW) == 0) {
        return OK;
    }
    if (errno == ENOENT) {
        return ERR_NOTFOUND;
    }
    return tree_fail(d, name, why);
}

static enum err check_readable(const struct tree_dir *d, const char *name, const struct stat *st, struct buf *why)
{
    if (S_ISLNK(st->st_mode)) {
        return refuse_link(d, name, why);
    }
    if (!S_ISREG(st->st_mode)) {
        return refuse_entry(d, name, ERR_PERM, "it is not a regular file", why);
    }
    if (st->st_nlink > 1 && d->owner != 0 && st->st_uid != d->owner && (st->st_mode & S_IROTH) == 0) {
        return refuse_entry(d, name, ERR_PERM, "it is a hard link to a private file of another user", why);
    }
    return OK;
}

static enum err read_bytes(const struct tree_dir *d, const char *name, int fd, size_t size, struct buf *out,
                           struct buf *why)
{
    uint8_t *to;
    if (size > out->limit_bytes) {
        return refuse_entry(d, name, ERR_LIMIT, "the file is too large", why);
    }
    if (buf_reserve(out, size, &to) != OK) {
        return refuse_entry(d, name, ERR_NOMEM, err_text(ERR_NOMEM), why);
    }
    while (out->len < size) {
        const ssize_t n = read(fd, to + out->len, size - out->len);
        if (n == 0) {
            return refuse_entry(d, name, ERR_HERE(ERR_IO), "the file became shorter while it was being read", why);
        }
        if (n > 0) {
            buf_commit(out, (size_t)n);
        } else if (errno != EINTR) {
            return tree_fail(d, name, why);
        }
    }
    return OK;
}

/* The first check keeps a device from being opened at all. The second holds if the name was replaced meanwhile. */
enum err tree_read(const struct tree_dir *d, const char *name, struct buf *out, struct buf *why)
{
    buf_reset(out);
    struct stat st;
    if (fstatat(d->fd, name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
        return tree_fail(d, name, why);
    }
    TRY(check_readable(d, name, &st, why));
    SCOPED(tree_close_fd) const int fd = openat(d->fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        return tree_fail(d, name, why);
    }
    TRY(check_readable(d, name, &st, why));
    return read_bytes(d, name, fd, (size_t)st.st_size, out, why);
}

enum err tree_load(const struct tree_dir *d, const char *name, size_t bytes_max, struct arena *arena, struct slice *out,
                   struct buf *why)
{
    SCOPED_BUF(bytes, bytes_max);
    TRY(tree_read(d, name, &bytes, why));
    const char *copy = arena_slice_str(arena, buf_slice(&bytes));
    if (copy == NULL) {
        return refuse_entry(d, name, ERR_NOMEM, err_text(ERR_NOMEM), why);
    }
    *out = slice_make(copy, bytes.len);
    return OK;
}
