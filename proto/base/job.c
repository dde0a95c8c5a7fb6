#include "proto/base/job.h"

#include "proto/base/cond.h"
#include "proto/base/thread.h"

/* On Linux a zeroed mutex or condition variable is an initialized one, and neither has anything to destroy. */

static void *job_thread(void *arg)
{
    const struct job *j = arg;
    j->run(j->arg);
    return NULL;
}

enum err job_start(struct job *j, const char *name, void (*run)(void *arg), void *arg)
{
    j->run = run;
    j->arg = arg;
    TRY(thread_create(name, job_thread, j, &j->thread));
    j->started = true;
    return OK;
}

void job_stop(struct job *j)
{
    job_cancel(j);
    if (j->started) {
        (void)pthread_join(j->thread, NULL);
        j->started = false;
    }
}

void job_wake(struct job *j)
{
    if (__atomic_exchange_n(&j->woken, true, __ATOMIC_ACQ_REL)) {
        return;
    }
    /* Once we have had the lock, the job has either seen `woken` or is waiting. */
    (void)pthread_mutex_lock(&j->lock);
    (void)pthread_mutex_unlock(&j->lock);
    (void)pthread_cond_broadcast(&j->changed);
}

void job_cancel(struct job *j)
{
    __atomic_store_n(&j->stopping, true, __ATOMIC_RELEASE);
    job_wake(j);
}

bool job_stopping(const struct job *j)
{
    return __atomic_load_n(&j->stopping, __ATOMIC_ACQUIRE);
}

void job_wait(struct job *j, uint64_t ms)
{
    (void)pthread_mutex_lock(&j->lock);
    if (ms > 0 && !__atomic_load_n(&j->woken, __ATOMIC_RELAXED)) {
        cond_wait_ms(&j->changed, &j->lock, ms);
    }
    (void)pthread_mutex_unlock(&j->lock);
    (void)__atomic_exchange_n(&j->woken, false, __ATOMIC_ACQ_REL); /* makes the wakers' writes visible */
}

enum err job_sleep(struct job *j, uint64_t ms)
{
    if (!job_stopping(j)) {
        job_wait(j, ms);
    }
    return job_stopping(j) ? ERR_SHUTDOWN : OK;
}
