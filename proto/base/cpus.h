/* The number of CPUs by which thread pools and rate limits are sized. */
#pragma once

#include <stdint.h>

/* Returns the number of CPUs in this thread's affinity mask, or fewer if a control group's quota limits the process. It
 * is at least 1. The function reads files, so it blocks. */
uint32_t cpus_usable(void);
