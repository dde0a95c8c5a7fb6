#include "deploy/config/memory_limit.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/file.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define FILE_BYTES_MAX 65536

/* Version 2 says "max" for no limit. */
static uint64_t limit_read(const char *path)
{
    SCOPED_BUF(text, FILE_BYTES_MAX);
    uint64_t bytes;
    if (file_read(path, &text, NULL) != OK ||
        slice_u64(slice_sub(buf_slice(&text), 0, slice_find(buf_slice(&text), '\n')), &bytes) != OK) {
        return UINT64_MAX;
    }
    return bytes;
}

/* A container may have its own group mounted as the root, under whatever path it is a member of. */
static uint64_t limit_of_group(const char *mount, const char *controller, struct slice group, const char *file)
{
    uint64_t bytes = UINT64_MAX;
    for (size_t n = 0; n <= group.n; n++) {
        char path[PATH_MAX];
        if ((n == group.n || group.p[n] == '/') &&
            snprintf(path, sizeof(path), "%s%s%.*s/%s", mount, controller, (int)n, group.p, file) < (int)sizeof(path)) {
            bytes = u64_min(bytes, limit_read(path));
        }
    }
    return bytes;
}

uint64_t memory_limit_of_cgroups(struct slice membership, const char *mount)
{
    uint64_t bytes = UINT64_MAX;
    while (membership.n > 0) {
        struct slice line = piece_cut(&membership, '\n');
        (void)piece_cut(&line, ':');
        const struct slice controllers = piece_cut(&line, ':');
        if (controllers.n == 0) {
            bytes = u64_min(bytes, limit_of_group(mount, "", line, "memory.max"));
        } else if (slice_eq_str(controllers, "memory")) {
            bytes = u64_min(bytes, limit_of_group(mount, "/memory", line, "memory.limit_in_bytes"));
        }
    }
    return bytes;
}

uint64_t memory_limit_bytes(void)
{
    SCOPED_BUF(membership, FILE_BYTES_MAX);
    const uint64_t machine = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    if (file_read("/proc/self/cgroup", &membership, NULL) != OK) {
        return machine;
    }
    return u64_min(machine, memory_limit_of_cgroups(buf_slice(&membership), "/sys/fs/cgroup"));
}
