#include "storage/backup/backup_chains.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/calendar.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"

#define NAME_BYTES 32
#define UNFINISHED ".unfinished"

static enum err explain_errno(struct buf *why, const char *path)
{
    return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: %s", path, strerror(errno));
}

static void dir_close(DIR **d)
{
    if (*d != NULL) {
        (void)closedir(*d);
    }
}

/* --- names --- */

static void name_make(uint64_t began_s, char out[NAME_BYTES])
{
    calendar_format((int64_t)began_s, BACKUP_CHAIN_NAME_FORMAT, out, NAME_BYTES);
}

/* calendar_parse takes more spellings than the one that is written, so the name is made again and compared. */
bool backup_chain_name_parse(const char *name, const char *suffix, uint64_t *out_s)
{
    char again[NAME_BYTES];
    int64_t s;
    const struct slice timestamp = slice_sub(slice_str(name), 0, strlen("20300101T080000Z"));
    if (!calendar_parse(timestamp, BACKUP_CHAIN_NAME_FORMAT, &s) || s < 0 || strcmp(name + timestamp.n, suffix) != 0) {
        return false;
    }
    *out_s = (uint64_t)s;
    name_make(*out_s, again);
    return slice_eq_str(timestamp, again);
}

static const char *path_make(const char *folder, uint64_t began_s, const char *suffix, char out[BACKUP_PATH_BYTES_MAX])
{
    char name[NAME_BYTES];
    name_make(began_s, name);
    if (snprintf(out, BACKUP_PATH_BYTES_MAX, "%s/%s%s", folder, name, suffix) >= BACKUP_PATH_BYTES_MAX) {
        out[0] = '\0'; /* a path that is cut would name something else */
    }
    return out;
}

const char *backup_chain_path(const char *folder, uint64_t began_s, char out[BACKUP_PATH_BYTES_MAX])
{
    return path_make(folder, began_s, "", out);
}

const char *backup_chain_path_unfinished(const char *folder, uint64_t began_s, char out[BACKUP_PATH_BYTES_MAX])
{
    return path_make(folder, began_s, UNFINISHED, out);
}

static int newest_first(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a;
    const uint64_t y = *(const uint64_t *)b;
    return (x < y) - (x > y);
}

struct chain_names {
    const char *suffix;
    struct backup_chains *found;
    struct buf *why;
};

static enum err chain_name_add(void *ctx, const struct bucket_item *item)
{
    const struct chain_names *x = ctx;
    uint64_t began_s;
    if (!backup_chain_name_parse(item->key, x->suffix, &began_s)) {
        return OK;
    }
    if (x->found->n == BACKUP_CHAINS_MAX) {
        return EXPLAIN(x->why, ERR_LIMIT, "%s: has more than %d backup chains", x->found->folder, BACKUP_CHAINS_MAX);
    }
    x->found->began_s[x->found->n++] = began_s;
    return OK;
}

static enum err names_list(const char *folder, const char *suffix, struct backup_chains *out, struct buf *why)
{
    struct chain_names names = {.suffix = suffix, .found = out, .why = why};
    SCOPED(dir_close) DIR *d = opendir(folder);
    if (d == NULL) {
        return explain_errno(why, folder);
    }
    out->folder = folder;
    out->n = 0;
    for (const struct dirent *it = readdir(d); it != NULL; it = readdir(d)) {
        TRY(chain_name_add(&names, &(struct bucket_item){.key = it->d_name}));
    }
    qsort(out->began_s, out->n, sizeof(out->began_s[0]), newest_first);
    return OK;
}

enum err backup_chains_list(const char *folder, struct backup_chains *out, struct buf *why)
{
    return names_list(folder, "", out, why);
}

enum err backup_chains_list_bucket(struct bucket *b, const char *url, struct backup_chains *out, struct buf *why)
{
    struct chain_names names = {.suffix = "/", .found = out, .why = why};
    const struct bucket_listing listing = {.prefix = "", .shallow = true, .visit = chain_name_add, .ctx = &names};
    out->folder = url;
    out->n = 0;
    TRY(b->list(b, &listing, why));
    qsort(out->began_s, out->n, sizeof(out->began_s[0]), newest_first);
    return OK;
}

/* --- deleting --- */

/* Deletes the files that are beyond the set's, or all files without a set. A link to a directory is not followed. */
static enum err files_delete(const char *dir, const struct backup_set *kept, struct buf *why)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return explain_errno(why, dir);
    }
    SCOPED(dir_close) DIR *d = fdopendir(fd);
    if (d == NULL) {
        (void)close(fd);
        return ERR_NOMEM;
    }
    for (const struct dirent *it = readdir(d); it != NULL; it = readdir(d)) {
        bool goes = kept == NULL || backup_set_name_is_later(kept, it->d_name);
        if (goes && unlinkat(fd, it->d_name, 0) != 0 && errno != EISDIR) {
            return explain_errno(why, dir);
        }
    }
    return OK;
}

enum err backup_chains_clean(const char *folder, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    struct backup_chains unfinished;
    TRY(names_list(folder, UNFINISHED, &unfinished, why));
    for (size_t i = 0; i < unfinished.n; i++) {
        TRY(files_delete(backup_chain_path_unfinished(folder, unfinished.began_s[i], path), NULL, why));
        if (rmdir(path) != 0) {
            return explain_errno(why, path);
        }
    }
    return OK;
}

static enum err chain_rename(const char *folder, uint64_t began_s, const char *from_suffix, const char *to_suffix,
                             struct buf *why)
{
    char from[BACKUP_PATH_BYTES_MAX];
    char to[BACKUP_PATH_BYTES_MAX];
    if (rename(path_make(folder, began_s, from_suffix, from), path_make(folder, began_s, to_suffix, to)) != 0) {
        return explain_errno(why, from);
    }
    return backup_io_dir_sync(folder, why);
}

enum err backup_chain_finish(const char *folder, uint64_t began_s, struct buf *why)
{
    return chain_rename(folder, began_s, UNFINISHED, "", why);
}

enum err backup_chain_remove(const char *folder, uint64_t began_s, struct buf *why)
{
    TRY(chain_rename(folder, began_s, "", UNFINISHED, why));
    return backup_chains_clean(folder, why);
}

enum err backup_chain_clean(const char *folder, uint64_t began_s, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    SCOPED(backup_set_fini) struct backup_set set = {0};
    TRY(backup_dir_load(backup_chain_path(folder, began_s, path), &set, why));
    return files_delete(path, &set, why);
}
