#include "proto/base/file_open.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>

static int (*open_fallback)(const char *path);

int file_open_read(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == EACCES && open_fallback != NULL) {
        return open_fallback(path);
    }
    return fd;
}

void file_open_fallback_set(int (*fallback)(const char *path))
{
    open_fallback = fallback;
}
