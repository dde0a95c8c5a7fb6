#include "proto/base/cgroup.h"

#include <limits.h>
#include <stdio.h>

#include "proto/base/file.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define CGROUP_FILE_BYTES_MAX 65536

/* Returns the limit that one group sets, or UINT64_MAX. */
typedef uint64_t (*cgroup_reader)(const char *folder);

/* Returns a word of the file's first line, counted from 0, as a number. Any other word, such as "max" or "-1", means
 * that there is no limit, and gives UINT64_MAX. */
static uint64_t cgroup_number_read(const char *folder, const char *file, unsigned position)
{
    SCOPED_BUF(text, CGROUP_FILE_BYTES_MAX);
    char path[PATH_MAX];
    uint64_t number;
    if (snprintf(path, sizeof(path), "%s/%s", folder, file) >= (int)sizeof(path) ||
        file_read(path, &text, NULL) != OK) {
        return UINT64_MAX;
    }
    struct slice rest = buf_slice(&text);
    struct slice line = piece_cut(&rest, '\n');
    for (unsigned i = 0; i < position; i++) {
        (void)piece_cut(&line, ' ');
    }
    return slice_u64(piece_cut(&line, ' '), &number) == OK ? number : UINT64_MAX;
}

/* A container may have its own group mounted as the root, so folders of the path may be missing. */
static uint64_t cgroup_lowest_on_path(const char *mount, const char *controller, struct slice group,
                                      cgroup_reader reader)
{
    uint64_t lowest = UINT64_MAX;
    for (size_t n = 0; n <= group.n; n++) {
        char folder[PATH_MAX];
        if ((n == group.n || group.p[n] == '/') && snprintf(folder, sizeof(folder), "%s/%s%.*s", mount, controller,
                                                            (int)n, (const char *)group.p) < (int)sizeof(folder)) {
            lowest = u64_min(lowest, reader(folder));
        }
    }
    return lowest;
}

/* In version 1, several controllers can share a hierarchy, as in "cpu,cpuacct". */
static bool cgroup_list_has(struct slice controllers, const char *wanted)
{
    while (controllers.n > 0) {
        if (slice_eq_str(piece_cut(&controllers, ','), wanted)) {
            return true;
        }
    }
    return false;
}

static uint64_t cgroup_lowest(struct cgroups groups, const char *controller, cgroup_reader v1, cgroup_reader v2)
{
    uint64_t lowest = UINT64_MAX;
    while (groups.membership.n > 0) {
        struct slice line = piece_cut(&groups.membership, '\n');
        (void)piece_cut(&line, ':');
        const struct slice controllers = piece_cut(&line, ':');
        if (controllers.n == 0) {
            lowest = u64_min(lowest, cgroup_lowest_on_path(groups.mount, "", line, v2));
        } else if (cgroup_list_has(controllers, controller)) {
            lowest = u64_min(lowest, cgroup_lowest_on_path(groups.mount, controller, line, v1));
        }
    }
    return lowest;
}

uint64_t cgroup_own_limit(uint64_t (*limit)(struct cgroups groups))
{
    SCOPED_BUF(membership, CGROUP_FILE_BYTES_MAX);
    if (file_read("/proc/self/cgroup", &membership, NULL) != OK) {
        return UINT64_MAX;
    }
    return limit((struct cgroups){buf_slice(&membership), "/sys/fs/cgroup"});
}

/* --- memory --- */

static uint64_t cgroup_v1_memory(const char *folder)
{
    return cgroup_number_read(folder, "memory.limit_in_bytes", 0);
}

static uint64_t cgroup_v2_memory(const char *folder)
{
    return cgroup_number_read(folder, "memory.max", 0);
}

uint64_t cgroup_memory_bytes(struct cgroups groups)
{
    return cgroup_lowest(groups, "memory", cgroup_v1_memory, cgroup_v2_memory);
}

/* --- CPUs --- */

static uint64_t cgroup_cpus_of_quota(uint64_t quota_us, uint64_t period_us)
{
    if (quota_us == 0 || quota_us == UINT64_MAX || period_us == 0 || period_us == UINT64_MAX) {
        return UINT64_MAX;
    }
    return (quota_us - 1) / period_us + 1;
}

static uint64_t cgroup_v1_cpus(const char *folder)
{
    return cgroup_cpus_of_quota(cgroup_number_read(folder, "cpu.cfs_quota_us", 0),
                                cgroup_number_read(folder, "cpu.cfs_period_us", 0));
}

static uint64_t cgroup_v2_cpus(const char *folder)
{
    return cgroup_cpus_of_quota(cgroup_number_read(folder, "cpu.max", 0), cgroup_number_read(folder, "cpu.max", 1));
}

uint64_t cgroup_cpus(struct cgroups groups)
{
    return cgroup_lowest(groups, "cpu", cgroup_v1_cpus, cgroup_v2_cpus);
}
