/* How many files this process may have open. */
#pragma once

#include <stdint.h>

/* Raises the soft limit of open files, mostly 1,024, to the hard limit. Returns the limit that holds now, or UINT64_MAX
 * if none is known. */
uint64_t files_limit_raise(void);
