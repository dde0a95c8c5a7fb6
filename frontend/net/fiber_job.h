/* A background job (proto/base/job.h) whose function runs on a fiber, in an event loop of its own. It may call DNS and
 * HTTP, and start more fibers. A struct fiber_job begins zeroed and runs once. */
#pragma once

#include "frontend/net/loop.h"
#include "proto/base/job.h"

struct fiber_job {
    struct loop *loop; /* for more fibers */
    /* May be set before the start. Runs in the loop when the job is cancelled, to end what its fibers wait for. */
    void (*on_cancel)(void *arg);

    struct job job;
    void (*run)(void *arg);
    void *arg;
    struct list sleepers;
    struct loop_task wake_task, cancel_task;
    bool wake_posted; /* atomic */
    bool woken;
};

/* Calls run(arg) once. The job ends when all its fibers have. Call fiber_job_stop after an error, too. */
MUST_CHECK enum err fiber_job_start(struct fiber_job *j, const char *name, void (*run)(void *arg), void *arg);
/* Asks the job to end, and does not wait for it. */
void fiber_job_cancel(struct fiber_job *j);
/* Cancels the job, waits for its end, and frees the loop. */
void fiber_job_stop(struct fiber_job *j);

/* --- any thread, between start and stop --- */

/* Ends fiber_job_await, now or the next time. */
void fiber_job_wake(struct fiber_job *j);
bool fiber_job_stopping(const struct fiber_job *j);

/* --- the job's fibers. ERR_SHUTDOWN: the job has been cancelled --- */

MUST_CHECK enum err fiber_job_sleep(struct fiber_job *j, uint64_t ms);
/* Sleeps until the job is woken. */
MUST_CHECK enum err fiber_job_await(struct fiber_job *j);
