/* The monitor of a confined role: a process that is not confined, and does three things for the role
 * (confine/README.md). It does not trust the role's requests, and it ends with the role. */
#pragma once

#include <sys/types.h>

#include "deploy/program/confine/paths.h"
#include "deploy/program/service/socket_owner.h"

/* Forks, so no other thread may run yet. Only the role's process returns. It gets the id of its child, or its own if it
 * has none. argv: the whole command line. ERR_IO, with errno. */
MUST_CHECK enum err monitor_start(const struct paths *paths, char **argv, pid_t *out_child);
/* Also without a monitor. */
void monitor_stop(void);

/* As open for reading, of a name that paths_allow takes. Any thread. */
int monitor_open(const char *name);
/* As socket_owner_describe, which needs /proc of other processes. Also without a monitor. */
void monitor_describe(const struct socket_owner *owner, struct buf *out);
/* Runs the program again, after the role has stopped; by exec if there is no monitor. It returns only after a failure,
 * which it has logged. */
void monitor_restart(char **argv);
