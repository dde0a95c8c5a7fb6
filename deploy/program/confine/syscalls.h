/* The system calls that a role may make. Both functions return 0 or an errno. */
#pragma once

#include <sys/types.h>

/* Before threads run. The process may signal itself and `child`. roles: enum confine_role. */
int syscalls_restrict(unsigned roles, pid_t child);
/* Once the role has its rings. A new ring would have no restrictions, and no filter sees its operations. */
int syscalls_forbid_rings(void);
