/* A sender decides how long a header is, so loops over it let the other connections of the event loop go on. */
#pragma once

#include <stddef.h>

#include "frontend/net/fiber.h"

#define YIELD_BYTES 16384

/* After a step of so many bytes, with `left` still to go: yields once in YIELD_BYTES, so never in a usual header. */
static inline void yield_in_text(size_t left, size_t step)
{
    if (left / YIELD_BYTES != (left + step) / YIELD_BYTES) {
        fiber_yield();
    }
}
