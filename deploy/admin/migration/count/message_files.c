#include "deploy/admin/migration/count/message_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/hash.h"

#define KEYS_BYTES_MAX ((size_t)1 << 30)

DIR *message_files_open(int parent, const char *name)
{
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return NULL;
    }
    DIR *dir = fdopendir(fd);
    if (dir == NULL) {
        (void)close(fd);
    }
    return dir;
}

void message_files_close(DIR **dir)
{
    const int number = errno;
    if (*dir != NULL) {
        (void)closedir(*dir);
    }
    errno = number;
}

enum err message_files_next(DIR *dir, const struct dirent **out)
{
    struct dirent *entry;
    struct stat st;
    do {
        errno = 0;
        entry = readdir(dir);
    } while (entry != NULL && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0));
    if (entry == NULL) {
        return errno == 0 ? ERR_NOTFOUND : ERR_HERE(ERR_IO);
    }
    if (entry->d_type == DT_UNKNOWN && fstatat(dirfd(dir), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0) {
        entry->d_type = (unsigned char)IFTODT(st.st_mode);
    } else if (entry->d_type == DT_UNKNOWN && errno != ENOENT) {
        return ERR_HERE(ERR_IO);
    }
    *out = entry;
    return OK;
}

/* A message keeps its inode and its name up to the colon. */
static enum err message_key_add(DIR *dir, const char *name, struct buf *keys)
{
    struct stat st;
    if (fstatat(dirfd(dir), name, &st, 0) != 0) {
        return errno == ENOENT || errno == ELOOP ? OK : ERR_HERE(ERR_IO);
    }
    const uint64_t key = hash_table_key(name, strcspn(name, ":")) ^ st.st_ino;
    if (st.st_size == 0 || !S_ISREG(st.st_mode)) {
        return OK;
    }
    return buf_append(keys, &key, sizeof(key));
}

/* keys may be NULL. */
static enum err message_names_count(int folder, const char *part, bool links, size_t *io_n, struct buf *keys)
{
    SCOPED(message_files_close) DIR *dir = message_files_open(folder, part);
    const struct dirent *entry;
    enum err e;
    if (dir == NULL) {
        return errno == ENOENT || errno == ENOTDIR || errno == ELOOP ? OK : ERR_HERE(ERR_IO);
    }
    while ((e = message_files_next(dir, &entry)) == OK) {
        const bool is_message =
            (entry->d_type == DT_REG || (links && entry->d_type == DT_LNK)) && entry->d_name[0] != '.';
        *io_n += is_message;
        if (is_message && keys != NULL) {
            TRY(message_key_add(dir, entry->d_name, keys));
        }
    }
    return e == ERR_NOTFOUND ? OK : e;
}

static int message_keys_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(uint64_t));
}

static size_t distinct_keys_count(const struct buf *keys)
{
    uint64_t *all = (void *)keys->base;
    const size_t n = keys->len / sizeof(*all);
    size_t distinct = 0;
    if (n > 0) {
        qsort(all, n, sizeof(*all), message_keys_compare);
    }
    for (size_t i = 0; i < n; i++) {
        distinct += i == 0 || all[i] != all[i - 1];
    }
    return distinct;
}

/* The names alone cost one read of each directory, which is all that a correct move pays. */
enum err message_files_count(int folder, const struct count_copied *copied, size_t *out)
{
    SCOPED_BUF(keys, KEYS_BYTES_MAX);
    const bool links = copied != NULL;
    size_t n = 0;
    TRY(message_names_count(folder, "new", links, &n, NULL));
    TRY(message_names_count(folder, "cur", links, &n, NULL));
    if (copied == NULL || n > copied->messages) {
        TRY(message_names_count(folder, "new", links, &n, &keys));
        TRY(message_names_count(folder, "cur", links, &n, &keys));
        n = distinct_keys_count(&keys);
    }
    *out = n;
    return OK;
}
