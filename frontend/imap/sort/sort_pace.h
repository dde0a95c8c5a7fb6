/* Lets the other sessions of a loop go on during work that the size of a mailbox decides. */
#pragma once

#include "frontend/net/fiber.h"

#define SORT_PACE_STEPS 256

/* To be called at each step, with a counter that begins at 0. */
static inline void sort_pace(unsigned *io_steps)
{
    if (++*io_steps % SORT_PACE_STEPS == 0) {
        fiber_yield();
    }
}
