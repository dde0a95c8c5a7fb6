/* Time as an argument: everything deterministic takes a struct clock (or a value read from it by its caller), so that
 * the simulator owns time. Only clock_system reads the operating system's clocks. A function that gives the time says
 * "wall" or "mono" in its name. Dates are in calendar.h. */
#pragma once

#include <stdint.h>

struct clock {
    /* Milliseconds since the Unix epoch; may jump. */
    uint64_t (*wall_ms)(struct clock *c);
    /* Milliseconds of CLOCK_BOOTTIME: never goes back, counts suspend. */
    uint64_t (*mono_ms)(struct clock *c);
};

/* The real clocks; thread-safe. */
struct clock *clock_system(void);

static inline uint64_t clock_wall_ms(struct clock *c)
{
    return c->wall_ms(c);
}

static inline int64_t clock_wall_s(struct clock *c)
{
    return (int64_t)(c->wall_ms(c) / 1000);
}

static inline uint64_t clock_mono_ms(struct clock *c)
{
    return c->mono_ms(c);
}

/* Returns microseconds of CLOCK_MONOTONIC, for latency metrics and for pacing a thread's own work. The simulator cannot
 * control this clock, so no timeout or replicated decision may depend on it. */
uint64_t clock_perf_us(void);
