#include "storage/backup/encrypted/folder_bucket.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"

#define DEPTH_MAX 8

struct folder_bucket {
    struct bucket bucket; /* first */
    char root[];
};

static const char *root_of(const struct bucket *b)
{
    return ((const struct folder_bucket *)(const void *)b)->root;
}

static enum err object_path(const struct bucket *b, const char *key, char out[BACKUP_PATH_BYTES_MAX], struct buf *why)
{
    if (snprintf(out, BACKUP_PATH_BYTES_MAX, "%s/%s", root_of(b), key) >= BACKUP_PATH_BYTES_MAX) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: the path is too long", root_of(b));
    }
    return OK;
}

/* Makes the folders that the key names. out gets the path of the innermost. */
static enum err parents_make(const struct bucket *b, const char *key, char out[BACKUP_PATH_BYTES_MAX], struct buf *why)
{
    TRY(object_path(b, key, out, why));
    char *end = out + strlen(root_of(b));
    for (char *next = strchr(end + 1, '/'); next != NULL; end = next, next = strchr(end + 1, '/')) {
        *next = '\0';
        if (mkdir(out, 0700) == 0) {
            *end = '\0';
            TRY(backup_io_dir_sync(out, why));
        } else if (errno != EEXIST) {
            return backup_io_explain(out, why);
        }
        *end = *next = '/';
    }
    *end = '\0';
    return OK;
}

static enum err folder_put(struct bucket *b, const char *key, struct slice bytes, struct buf *why)
{
    char dir[BACKUP_PATH_BYTES_MAX];
    TRY(parents_make(b, key, dir, why));
    return backup_io_replace(dir, key + strlen(dir) - strlen(root_of(b)), bytes, why);
}

static enum err fd_read_range(int fd, struct bucket_range range, struct buf *out)
{
    struct stat st;
    uint8_t *to;
    if (fstat(fd, &st) != 0 || (range.offset > 0 && lseek(fd, (off_t)range.offset, SEEK_SET) < 0)) {
        return ERR_HERE(ERR_IO);
    }
    const size_t bytes = u64_min(range.bytes, u64_minus((uint64_t)st.st_size, range.offset));
    buf_reset(out);
    TRY(buf_reserve(out, bytes, &to));
    for (size_t n = 1; n > 0 && out->len < bytes; buf_commit(out, n)) {
        TRY(backup_fd_read(&fd, to + out->len, bytes - out->len, &n));
    }
    return OK;
}

static enum err folder_get_range(struct bucket *b, struct bucket_range range, struct buf *out, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    TRY(object_path(b, range.key, path, why));
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? ERR_NOTFOUND : backup_io_explain(path, why);
    }
    enum err e = fd_read_range(fd, range, out);
    if (e == ERR_IO) {
        e = backup_io_explain(path, why);
    }
    (void)close(fd); /* only read from */
    return e;
}

static enum err folder_get(struct bucket *b, const char *key, struct buf *out, struct buf *why)
{
    return folder_get_range(b, (struct bucket_range){.key = key, .bytes = SIZE_MAX}, out, why);
}

/* Folders go with their last object. */
static enum err folder_remove(struct bucket *b, const char *key, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    TRY(object_path(b, key, path, why));
    if (remove(path) != 0 && errno != ENOENT) {
        return backup_io_explain(path, why);
    }
    for (char *end = strrchr(path, '/'); end > path + strlen(root_of(b)); end = strrchr(path, '/')) {
        *end = '\0';
        (void)rmdir(path);
    }
    return OK;
}

/* --- listing --- */

/* The folders from the prefix down to the one that is being read. */
struct folder_walk {
    const struct bucket *bucket;
    const struct bucket_listing *listing;
    char key[BUCKET_KEY_BYTES];
    size_t depth;
    struct folder_level {
        DIR *dir;
        size_t key_bytes;
        bool is_empty;
    } levels[DEPTH_MAX];
    struct buf *why;
};

static void folder_walk_fini(struct folder_walk *w)
{
    while (w->depth > 0) {
        (void)closedir(w->levels[--w->depth].dir);
    }
}

static enum err level_enter(struct folder_walk *w)
{
    char path[BACKUP_PATH_BYTES_MAX];
    TRY(object_path(w->bucket, w->key, path, w->why));
    if (w->depth == DEPTH_MAX) {
        return EXPLAIN(w->why, ERR_HERE(ERR_IO), "%s: is nested more deeply than any folder of a backup", path);
    }
    DIR *dir = opendir(path);
    if (dir == NULL) {
        return errno == ENOENT ? OK : backup_io_explain(path, w->why);
    }
    w->levels[w->depth++] = (struct folder_level){.dir = dir, .key_bytes = strlen(w->key), .is_empty = true};
    return OK;
}

/* A put that failed may have left an empty folder. It is listed, so that it can be deleted. */
static enum err level_leave(struct folder_walk *w)
{
    const struct folder_level *level = &w->levels[--w->depth];
    (void)closedir(level->dir);
    w->key[level->key_bytes] = '\0';
    if (!level->is_empty) {
        return OK;
    }
    return w->listing->visit(w->listing->ctx, &(struct bucket_item){.key = w->key});
}

static enum err name_visit(struct folder_walk *w, struct folder_level *level, const char *name)
{
    const size_t room = sizeof(w->key) - level->key_bytes;
    struct stat st;
    if (slice_iamong(slice_str(name), ". .. lost+found ")) {
        return OK;
    }
    level->is_empty = false;
    if (fstatat(dirfd(level->dir), name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
        return errno == ENOENT ? OK : backup_io_explain(root_of(w->bucket), w->why);
    }
    if ((size_t)snprintf(w->key + level->key_bytes, room, "%s%.*s", name, S_ISDIR(st.st_mode), "/") >= room) {
        return EXPLAIN(w->why, ERR_HERE(ERR_IO), "%s: a path in this folder is too long", root_of(w->bucket));
    }
    if (S_ISDIR(st.st_mode) && !w->listing->shallow) {
        return level_enter(w);
    }
    return w->listing->visit(w->listing->ctx, &(struct bucket_item){.key = w->key, .bytes = (uint64_t)st.st_size});
}

static enum err folder_items_list(struct bucket *b, const struct bucket_listing *listing, struct buf *why)
{
    SCOPED(folder_walk_fini) struct folder_walk w = {.bucket = b, .listing = listing, .why = why};
    snprintf(w.key, sizeof(w.key), "%s", listing->prefix);
    TRY(level_enter(&w));
    while (w.depth > 0) {
        struct folder_level *level = &w.levels[w.depth - 1];
        errno = 0;
        const struct dirent *it = readdir(level->dir);
        if (it != NULL) {
            TRY(name_visit(&w, level, it->d_name));
        } else if (errno == 0) {
            TRY(level_leave(&w));
        } else {
            return backup_io_explain(root_of(b), why);
        }
    }
    return OK;
}

static void folder_bucket_close(struct bucket *b)
{
    mem_free(b);
}

enum err folder_bucket_open(const char *path, struct bucket **out)
{
    struct folder_bucket *f = mem_alloc(sizeof(*f) + strlen(path) + 1);
    TRY_ALLOC(f);
    f->bucket = (struct bucket){.put = folder_put,
                                .get = folder_get,
                                .remove = folder_remove,
                                .list = folder_items_list,
                                .close = folder_bucket_close,
                                .get_range = folder_get_range};
    memcpy(f->root, path, strlen(path) + 1);
    *out = &f->bucket;
    return OK;
}
