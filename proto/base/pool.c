#include "proto/base/pool.h"

#include <pthread.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/base/thread.h"

struct pool_thread {
    struct pool *pool;
    void *memory;
    pthread_t id;
};

struct pool {
    struct pool_config cfg;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    uint32_t n_idle;
    uint32_t n_to_wake; /* when the lock is given up */
    bool stop;
    uint32_t n_threads;
    struct pool_thread threads[];
};

/* NULL: the pool is closed, and nothing is left. */
static void *next_work(struct pool *p)
{
    pool_lock(p);
    void *work = p->cfg.take(p->cfg.owner);
    while (work == NULL && !p->stop) {
        p->n_idle++;
        pthread_cond_wait(&p->wake, &p->lock);
        p->n_idle--;
        work = p->cfg.take(p->cfg.owner);
    }
    pool_unlock(p);
    return work;
}

static void *thread_run(void *arg)
{
    const struct pool_thread *t = arg;
    const struct pool_config *cfg = &t->pool->cfg;
    (void)!nice(cfg->niceness); /* of this thread only, on Linux */
    if (cfg->begin != NULL) {
        cfg->begin(cfg->owner, t->memory);
    }
    for (void *work = next_work(t->pool); work != NULL; work = next_work(t->pool)) {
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
    t->memory = mem_zalloc(p->cfg.memory_bytes + 1);
    if (t->memory == NULL || thread_create(p->cfg.name, thread_run, t, &t->id) != OK) {
        mem_free(t->memory);
        return ERR_NOMEM;
    }
    p->n_threads++;
    return OK;
}

enum err pool_open(const struct pool_config *cfg, struct pool **out)
{
    struct pool *p = mem_zalloc(sizeof(*p) + cfg->threads * sizeof(p->threads[0]));
    if (p == NULL) {
        return ERR_NOMEM;
    }
    p->cfg = *cfg;
    pthread_mutex_init(&p->lock, NULL);
    pthread_cond_init(&p->wake, NULL);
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
    pthread_cond_broadcast(&p->wake);
    pool_unlock(p);
    for (uint32_t i = 0; i < p->n_threads; i++) {
        pthread_join(p->threads[i].id, NULL);
        mem_free(p->threads[i].memory);
    }
    pthread_cond_destroy(&p->wake);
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
    uint32_t n = p->n_to_wake;
    p->n_to_wake = 0;
    pthread_mutex_unlock(&p->lock);
    for (; n > 0; n--) {
        pthread_cond_signal(&p->wake);
    }
}

void pool_wake(struct pool *p)
{
    if (p->n_to_wake < p->n_idle) {
        p->n_to_wake++;
    }
}
