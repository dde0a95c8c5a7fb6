#include "proto/base/pool.h"

#include <pthread.h>
#include <semaphore.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/base/thread.h"

struct pool_thread {
    struct pool *pool;
    void *memory;
    pthread_t id;
    sem_t wake;                    /* posted once each time that it is taken from the idle ones */
    struct pool_thread *next_idle; /* under the pool's lock */
};

/* Idle threads cost nothing, however many there are. The one that has worked last is woken first, so the others leave
 * their memory untouched. And only one is being woken at a time: while it waits for a CPU, those that run take the
 * work. Once it runs, it wakes the next one if work is left. */
struct pool {
    struct pool_config cfg;
    pthread_mutex_t lock;
    struct pool_thread *idle; /* a stack */
    uint32_t n_to_wake;
    bool waking; /* a thread was woken and has not run yet */
    bool stop;
    uint32_t n_threads;
    struct pool_thread threads[];
};

/* With the lock held, after a look that has found no work. */
static void thread_wait(struct pool_thread *t)
{
    struct pool *p = t->pool;
    p->n_to_wake = 0;
    t->next_idle = p->idle;
    p->idle = t;
    pthread_mutex_unlock(&p->lock);
    while (sem_wait(&t->wake) != 0) {
    }
    pthread_mutex_lock(&p->lock);
    p->waking = false;
}

static struct pool_thread *idle_pop(struct pool *p)
{
    struct pool_thread *t = p->idle;
    p->idle = t->next_idle;
    return t;
}

/* NULL: the pool is closed, and nothing is left. */
static void *next_work(struct pool_thread *t)
{
    struct pool *p = t->pool;
    pool_lock(p);
    void *work = p->cfg.take(p->cfg.owner);
    while (work == NULL && !p->stop) {
        thread_wait(t);
        work = p->cfg.take(p->cfg.owner);
    }
    pool_unlock(p);
    return work;
}

static void *thread_run(void *arg)
{
    struct pool_thread *t = arg;
    const struct pool_config *cfg = &t->pool->cfg;
    (void)!nice(cfg->niceness); /* of this thread only, on Linux */
    if (cfg->begin != NULL) {
        cfg->begin(cfg->owner, t->memory);
    }
    for (void *work = next_work(t); work != NULL; work = next_work(t)) {
        cfg->run(cfg->owner, t->memory, work);
    }
    if (cfg->end != NULL) {
        cfg->end(cfg->owner, t->memory);
    }
    return NULL;
}

static enum err thread_start(struct pool *p)
{
    struct pool_thread *t = &p->threads[p->n_threads];
    t->pool = p;
    sem_init(&t->wake, 0, 0);
    t->memory = mem_zalloc(p->cfg.memory_bytes + 1);
    if (t->memory == NULL || thread_create(p->cfg.name, thread_run, t, &t->id) != OK) {
        mem_free(t->memory);
        sem_destroy(&t->wake);
        return ERR_NOMEM;
    }
    p->n_threads++;
    return OK;
}

enum err pool_open(const struct pool_config *cfg, struct pool **out)
{
    struct pool *p = mem_zalloc(sizeof(*p) + cfg->threads * sizeof(p->threads[0]));
    TRY_ALLOC(p);
    p->cfg = *cfg;
    pthread_mutex_init(&p->lock, NULL);
    for (uint32_t i = 0; i < cfg->threads; i++) {
        enum err e = thread_start(p);
        if (e != OK) {
            pool_close(p);
            return e;
        }
    }
    *out = p;
    return OK;
}

void pool_close(struct pool *p)
{
    if (p == NULL) {
        return;
    }
    pool_lock(p);
    p->stop = true;
    while (p->idle != NULL) {
        sem_post(&idle_pop(p)->wake);
    }
    pool_unlock(p);
    for (uint32_t i = 0; i < p->n_threads; i++) {
        pthread_join(p->threads[i].id, NULL);
    }
    for (uint32_t i = 0; i < p->n_threads; i++) { /* threads signal each other until they end */
        sem_destroy(&p->threads[i].wake);
        mem_free(p->threads[i].memory);
    }
    pthread_mutex_destroy(&p->lock);
    mem_free(p);
}

void pool_lock(struct pool *p)
{
    pthread_mutex_lock(&p->lock);
}

/* A thread that was signalled under the lock would wake only to wait for it. */
void pool_unlock(struct pool *p)
{
    struct pool_thread *t = NULL;
    if (p->n_to_wake > 0 && p->idle != NULL && !p->waking) {
        t = idle_pop(p);
        p->n_to_wake--;
        p->waking = true;
    }
    pthread_mutex_unlock(&p->lock);
    if (t != NULL) {
        sem_post(&t->wake);
    }
}

void pool_wake(struct pool *p)
{
    if (p->idle != NULL && p->n_to_wake < p->cfg.threads) {
        p->n_to_wake++;
    }
}
