/* The longest time in which no operation was completed. */
#pragma once

#include <stdint.h>

struct gap {
    uint64_t last_us;
    uint64_t max_us;
};

void gap_begin(struct gap *g, uint64_t now_us);
/* Call it when an operation is completed, and at the end of the measurement. */
void gap_end(struct gap *g, uint64_t now_us);
