/* A thread that keeps systemd from killing a healthy process, and lets it kill one that hangs.
 *
 * During the start it asks for more time as long as the starting thread works or polls. Afterwards it sends WATCHDOG=1
 * each time that all event loops and the store's writer have turned (proto/base/liveness.h). Neither depends on other
 * nodes. A process that waits for its disk counts as healthy: a restart would only add a replay of the log. */
#pragma once

#include "proto/base/err.h"

/* From the thread that starts the role, after notify_open. ERR_LIMIT: no thread could be made. */
MUST_CHECK enum err watchdog_start(void);
/* The start is over. */
void watchdog_serving(void);
/* Also without watchdog_start. */
void watchdog_stop(void);
