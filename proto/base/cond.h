/* Waiting for a condition variable, with a limit. */
#pragma once

#include <pthread.h>
#include <time.h>

#include "proto/base/clock.h"

/* Waits until the condition is signalled, or until that time of clock_perf_us. The caller holds the lock and looks
 * again in any case. */
static inline void cond_wait_until_us(pthread_cond_t *cond, pthread_mutex_t *lock, uint64_t until_us)
{
    const struct timespec ts = {.tv_sec = (time_t)(until_us / 1000000), .tv_nsec = (long)(until_us % 1000000) * 1000};
    (void)pthread_cond_clockwait(cond, lock, CLOCK_MONOTONIC, &ts);
}

static inline void cond_wait_ms(pthread_cond_t *cond, pthread_mutex_t *lock, uint64_t ms)
{
    cond_wait_until_us(cond, lock, clock_perf_us() + ms * 1000);
}
