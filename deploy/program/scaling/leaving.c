#include "deploy/program/scaling/leaving.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/explain.h"

static const char *path_of(const char *data_dir, const char *file, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/%s", data_dir, file);
    return out;
}

static enum err flush(const char *path, int flags, struct buf *why)
{
    int fd = open(path, flags | O_CLOEXEC, 0600);
    if (fd < 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s: %s", path, strerror(errno));
    }
    int flushed = fsync(fd);
    (void)close(fd);
    if (flushed != 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s cannot be flushed to disk", path);
    }
    return OK;
}

enum err leaving_mark(const char *data_dir, struct buf *why)
{
    char path[PATH_MAX];
    TRY(flush(path_of(data_dir, LEAVING_FILE, path), O_WRONLY | O_CREAT, why));
    return flush(data_dir, O_RDONLY | O_DIRECTORY, why);
}

void leaving_return(const char *data_dir)
{
    char from[PATH_MAX];
    char to[PATH_MAX];
    (void)rename(path_of(data_dir, LEAVING_FILE, from), path_of(data_dir, RETURNED_FILE, to));
}

bool leaving_has(const char *data_dir, const char *file)
{
    char path[PATH_MAX];
    return access(path_of(data_dir, file, path), F_OK) == 0;
}

void leaving_remove(const char *data_dir, const char *file)
{
    char path[PATH_MAX];
    (void)unlink(path_of(data_dir, file, path));
}
