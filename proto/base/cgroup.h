/* Reads the limits of a process's control groups, in version 1 or 2. The functions block. */
#pragma once

#include "proto/base/slice.h"

struct cgroups {
    struct slice membership; /* The text of /proc/PID/cgroup. */
    const char *mount;       /* The folder where the groups are mounted. */
};

/* Each function returns the lowest limit of the groups and their parents, or UINT64_MAX if there is none. */
uint64_t cgroup_memory_bytes(struct cgroups groups);
/* Returns the CPU quota as a number of CPUs, rounded up. */
uint64_t cgroup_cpus(struct cgroups groups);

/* Applies one of these functions to the groups of this process. */
uint64_t cgroup_own_limit(uint64_t (*limit)(struct cgroups groups));
