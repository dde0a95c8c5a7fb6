/* How much memory this process may use. */
#pragma once

#include "proto/base/slice.h"

/* The machine's memory, or less if a control group limits the process. */
uint64_t memory_limit_bytes(void);
/* The lowest limit of a process's control groups and their parents, in version 1 or 2. membership: the text of its
 * /proc/PID/cgroup. mount: where the groups are mounted. UINT64_MAX: there is none. */
uint64_t memory_limit_of_cgroups(struct slice membership, const char *mount);
