#include "deploy/config/files_limit.h"

#include <sys/resource.h>

uint64_t files_limit_raise(void)
{
    struct rlimit r;
    if (getrlimit(RLIMIT_NOFILE, &r) != 0) {
        return UINT64_MAX;
    }
    if (r.rlim_cur < r.rlim_max) {
        struct rlimit raised = {.rlim_cur = r.rlim_max, .rlim_max = r.rlim_max};
        if (setrlimit(RLIMIT_NOFILE, &raised) == 0) { /* otherwise the lower limit stays */
            r = raised;
        }
    }
    if (r.rlim_cur == RLIM_INFINITY) {
        return UINT64_MAX;
    }
    return (uint64_t)r.rlim_cur;
}
