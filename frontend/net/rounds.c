#include "frontend/net/rounds.h"

#include "proto/base/cond.h"

bool rounds_stopping(const struct rounds *r)
{
    return __atomic_load_n(&r->stopping, __ATOMIC_RELAXED);
}

static void *rounds_main(void *arg)
{
    struct rounds *r = arg;
    while (!rounds_stopping(r)) {
        r->run(r->user);
        pthread_mutex_lock(&r->lock);
        if (!rounds_stopping(r)) {
            cond_wait_ms(&r->wake, &r->lock, r->pause_ms);
        }
        pthread_mutex_unlock(&r->lock);
    }
    return NULL;
}

static void rounds_fini(struct rounds *r)
{
    pthread_cond_destroy(&r->wake);
    pthread_mutex_destroy(&r->lock);
    r->started = false;
}

enum err rounds_start(struct rounds *r, void (*run)(void *user), void *user, uint64_t pause_ms)
{
    *r = (struct rounds){.run = run, .user = user, .pause_ms = pause_ms, .started = true};
    pthread_mutex_init(&r->lock, NULL);
    pthread_cond_init(&r->wake, NULL);
    if (pthread_create(&r->thread, NULL, rounds_main, r) != 0) {
        rounds_fini(r);
        return ERR_NOMEM;
    }
    return OK;
}

void rounds_stop(struct rounds *r)
{
    if (!r->started) {
        return;
    }
    pthread_mutex_lock(&r->lock);
    __atomic_store_n(&r->stopping, true, __ATOMIC_RELAXED);
    pthread_cond_signal(&r->wake);
    pthread_mutex_unlock(&r->lock);
    pthread_join(r->thread, NULL);
    rounds_fini(r);
}
