/* The one way to make a thread, so that each has a name in `top -H` and in a debugger. Most work in the background is
 * simpler as a job (job.h) or in a pool (pool.h). */
#pragma once

#include <pthread.h>
#include <signal.h>
#include <stdint.h>

#include "proto/base/err.h"

#define THREAD_NAME_BYTES 16 /* Linux's limit, with the NUL */

/* The name begins with "pb-", and deploy/docs/operating/trouble.md lists it. The caller joins or detaches the thread.
 * ERR_NOMEM: the system gives no thread. */
MUST_CHECK enum err thread_create(const char *name, void *(*run)(void *arg), void *arg, pthread_t *out);

/* Blocks signals in the calling thread, so that the threads it then creates leave them to the main thread. The fatal
 * signals of crash.h stay unblocked. They include SIGSYS, which a confined process handles on each thread. The caller
 * restores the mask `out_before`. */
void thread_signals_block(sigset_t *out_before);

/* Offers the CPU to other threads if 200 microseconds have passed since *io_last_us, and then updates that time. A long
 * computation calls it so that other threads need not wait until its time slice ends. The caller must hold no lock. */
void thread_yield_often(uint64_t *io_last_us);
