#include "deploy/config/memory_limit.h"

#include <unistd.h>

#include "proto/base/cgroup.h"
#include "proto/base/minmax.h"

uint64_t memory_limit_bytes(void)
{
    const uint64_t machine = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    return u64_min(machine, cgroup_own_limit(cgroup_memory_bytes));
}
