/* How much memory this process may use. */
#pragma once

#include <stdint.h>

/* The machine's memory, or less if a control group limits the process. */
uint64_t memory_limit_bytes(void);
