#include "proto/base/cpus.h"

#include <sched.h>
#include <unistd.h>

#include "proto/base/cgroup.h"
#include "proto/base/minmax.h"

/* sched_getaffinity fails if the machine can have more CPUs than a cpu_set_t holds. */
static uint64_t cpus_in_affinity(void)
{
    cpu_set_t allowed;
    if (sched_getaffinity(0, sizeof(allowed), &allowed) == 0) {
        return (uint64_t)CPU_COUNT(&allowed);
    }
    const long online = sysconf(_SC_NPROCESSORS_ONLN);
    return online > 0 ? (uint64_t)online : 1;
}

uint32_t cpus_usable(void)
{
    return (uint32_t)u64_min(cpus_in_affinity(), cgroup_own_limit(cgroup_cpus));
}
