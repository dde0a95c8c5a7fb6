/* A background job: a function on a named thread of its own, which sleeps between its rounds and can be woken and
 * stopped. A job that needs fibers, to call DNS or HTTP, is a frontend/net/fiber_job.h.
 *
 *     static void sweeper_run(void *arg)
 *     {
 *         struct sweeper *s = arg;
 *         do {
 *             sweep(s);
 *         } while (job_sleep(&s->job, PAUSE_MS) == OK);
 *     }
 *
 * A struct job begins zeroed, runs once and needs no fini. It may be woken, cancelled and stopped before it is started,
 * and after it has ended. */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"

struct job {
    bool stopping; /* atomic; a long step may be given its address */

    bool woken; /* atomic */
    bool started;
    void (*run)(void *arg);
    void *arg;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
};

/* Calls run(arg) once. The name and the error are those of thread_create. */
MUST_CHECK enum err job_start(struct job *j, const char *name, void (*run)(void *arg), void *arg);
/* Cancels the job and waits until `run` has returned. */
void job_stop(struct job *j);

/* --- any thread --- */

/* Ends the job's sleep. If it is not sleeping, its next sleep ends at once. */
void job_wake(struct job *j);
/* Asks the job to end, and does not wait for it. */
void job_cancel(struct job *j);
bool job_stopping(const struct job *j);

/* --- the job itself --- */

/* Returns after ms milliseconds, or when the job is woken. ERR_SHUTDOWN: it has been cancelled. */
MUST_CHECK enum err job_sleep(struct job *j, uint64_t ms);
/* The same, but it also waits in a job that has been cancelled and is finishing its work. */
void job_wait(struct job *j, uint64_t ms);
