#include "proto/rpc/transport/dial_pool.h"

#include <errno.h>
#include <pthread.h>

#include "proto/base/clock.h"
#include "proto/base/cond.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/thread.h"

#define IDLE_THREADS_MAX 2
/* Hosts that are silent must not take all threads from those that answer. */
#define SLOW_THREADS_MAX (DIAL_THREADS_MAX * 3 / 4)
#define SLOW_MS 1000

static struct {
    pthread_mutex_t mutex; /* all below, and the pool's part of each job */
    pthread_cond_t work;
    pthread_cond_t ended; /* a run, or a thread */
    struct list waiting;  /* jobs that are due at some time */
    unsigned jobs;
    unsigned threads;
    unsigned idle; /* of the threads, as the next two */
    unsigned slow;
    unsigned staying;
} pool = {.mutex = PTHREAD_MUTEX_INITIALIZER,
          .work = PTHREAD_COND_INITIALIZER,
          .ended = PTHREAD_COND_INITIALIZER,
          .waiting = {&pool.waiting, &pool.waiting}};

static void *thread_main(void *arg);

/* This function and the static ones below are called with the mutex held. */
static int thread_start(struct rpc_poller *poller)
{
    pthread_t thread;
    int error = rpc_poller_open(poller);
    if (error != 0) {
        return error;
    }
    if (thread_create("pb-dial", thread_main, poller, &thread) != OK) {
        rpc_poller_close(poller);
        return EAGAIN;
    }
    (void)pthread_detach(thread);
    pool.threads++;
    pool.idle++;
    return 0;
}

/* One thread is to be idle, for the job that is due next. If none starts, that job waits for a run to end. */
static int idle_ensure(void)
{
    if (pool.idle > 0 || pool.threads - pool.staying >= DIAL_THREADS_MAX) {
        return 0;
    }
    struct rpc_poller *poller = mem_zalloc(sizeof(*poller));
    if (poller == NULL) {
        return ENOMEM;
    }
    int error = thread_start(poller);
    if (error != 0) {
        mem_free(poller);
    }
    return error;
}

/* NULL: no job that may run is due at any time. */
static struct dial_job *job_next(void)
{
    struct dial_job *next = NULL;
    LIST_FOREACH (it, &pool.waiting) {
        struct dial_job *job = LIST_ENTRY(it, struct dial_job, link);
        if ((!job->slow || pool.slow < SLOW_THREADS_MAX) && (next == NULL || job->due_ms < next->due_ms)) {
            next = job;
        }
    }
    return next;
}

static void job_queue(struct dial_job *job, uint64_t due_ms)
{
    job->due_ms = u64_min(job->due_ms, due_ms);
    if (job->running == NULL && !job->removed && job->due_ms != DIAL_NEVER) {
        list_remove(&job->link);
        list_push_back(&pool.waiting, &job->link);
        (void)pthread_cond_signal(&pool.work);
    }
}

static void job_run(struct dial_job *job, struct rpc_poller *poller, uint64_t now_ms)
{
    struct rpc_poll_event ev;
    (void)rpc_poller_wait(poller, &ev, 1, 0); /* a wake-up that was meant for the job before */
    list_remove(&job->link);
    job->running = poller;
    job->due_ms = DIAL_NEVER;
    pool.idle--;
    pool.slow += job->slow;
    (void)idle_ensure();
    (void)pthread_cond_signal(&pool.work); /* another thread takes over the wait for the next job */
    (void)pthread_mutex_unlock(&pool.mutex);
    uint64_t due_ms = job->run(job, poller);
    (void)pthread_mutex_lock(&pool.mutex);
    pool.idle++;
    pool.slow -= job->slow;
    pool.staying -= job->stays;
    job->slow = !job->stays && clock_mono_ms(clock_system()) - now_ms >= SLOW_MS;
    job->stays = false;
    job->running = NULL;
    job_queue(job, due_ms);
    (void)pthread_cond_broadcast(&pool.ended);
}

/* False: this thread is not needed any more. */
static bool thread_turn(struct rpc_poller *poller)
{
    uint64_t now_ms = clock_mono_ms(clock_system());
    struct dial_job *job = job_next();
    if (job != NULL && job->due_ms <= now_ms) {
        job_run(job, poller, now_ms);
    } else if (pool.jobs == 0 || pool.idle > IDLE_THREADS_MAX) {
        return false;
    } else if (job == NULL) {
        (void)pthread_cond_wait(&pool.work, &pool.mutex);
    } else {
        cond_wait_ms(&pool.work, &pool.mutex, job->due_ms - now_ms);
    }
    return true;
}

static void *thread_main(void *arg)
{
    struct rpc_poller *poller = arg;
    (void)pthread_mutex_lock(&pool.mutex);
    while (thread_turn(poller)) {
    }
    rpc_poller_close(poller);
    mem_free(poller);
    pool.threads--;
    pool.idle--;
    (void)pthread_cond_signal(&pool.work); /* this thread may have taken a signal */
    (void)pthread_cond_broadcast(&pool.ended);
    (void)pthread_mutex_unlock(&pool.mutex);
    return NULL;
}

int dial_pool_add(struct dial_job *job)
{
    *job = (struct dial_job){.run = job->run, .due_ms = DIAL_NEVER};
    list_init(&job->link);
    (void)pthread_mutex_lock(&pool.mutex);
    int error = idle_ensure();
    if (error == 0) {
        pool.jobs++;
        job_queue(job, 0);
        (void)pthread_cond_broadcast(&pool.ended); /* the threads stay */
    }
    (void)pthread_mutex_unlock(&pool.mutex);
    return error;
}

void dial_pool_wake(struct dial_job *job)
{
    (void)pthread_mutex_lock(&pool.mutex);
    job_queue(job, 0);
    (void)pthread_mutex_unlock(&pool.mutex);
}

void dial_pool_stay(struct dial_job *job)
{
    (void)pthread_mutex_lock(&pool.mutex);
    pool.staying += !job->stays;
    pool.slow -= job->slow;
    job->stays = true;
    job->slow = false;
    (void)idle_ensure();
    (void)pthread_cond_signal(&pool.work);
    (void)pthread_mutex_unlock(&pool.mutex);
}

/* The last job takes the threads and their descriptors with it. */
void dial_pool_remove(struct dial_job *job)
{
    (void)pthread_mutex_lock(&pool.mutex);
    job->removed = true;
    list_remove(&job->link);
    if (job->running != NULL) {
        rpc_poller_wake(job->running);
    }
    while (job->running != NULL) {
        (void)pthread_cond_wait(&pool.ended, &pool.mutex);
    }
    if (--pool.jobs == 0) {
        (void)pthread_cond_broadcast(&pool.work);
    }
    while (pool.jobs == 0 && pool.threads > 0) {
        (void)pthread_cond_wait(&pool.ended, &pool.mutex);
    }
    (void)pthread_mutex_unlock(&pool.mutex);
}
