/* Waiting for a condition variable or a semaphore, with a limit. The caller looks again in any case. */
#pragma once

#include <pthread.h>
#include <semaphore.h>
#include <time.h>

#include "proto/base/clock.h"

static inline struct timespec timespec_of_us(uint64_t us)
{
    return (struct timespec){.tv_sec = (time_t)(us / 1000000), .tv_nsec = (long)(us % 1000000) * 1000};
}

/* The caller holds the lock. */
static inline void cond_wait_ms(pthread_cond_t *cond, pthread_mutex_t *lock, uint64_t ms)
{
    const struct timespec ts = timespec_of_us(clock_perf_us() + ms * 1000);
    (void)pthread_cond_clockwait(cond, lock, CLOCK_MONOTONIC, &ts);
}

/* until_us is a time of clock_perf_us. For threads that wake often: after a condition variable, the next unlock of its
 * mutex is a system call. */
static inline void semaphore_wait_until_us(sem_t *semaphore, uint64_t until_us)
{
    const struct timespec ts = timespec_of_us(until_us);
    (void)sem_clockwait(semaphore, CLOCK_MONOTONIC, &ts);
}
