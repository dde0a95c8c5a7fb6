/* The process by which systemd and operators know a role. It is the role's own, but for a role that was confined and
 * has restarted itself: that runs one or two generations below it (confine/README.md). */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

pid_t main_pid(void);
/* Hands it to the program that this process runs next. */
void main_pid_export(pid_t pid);
/* Whether the process `role` may have this main process. */
bool main_pid_fits(uint64_t main_process, uint64_t role);
