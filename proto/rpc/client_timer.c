/* The thread that ends calls at their deadlines. All clients of the process share it. */
#include "proto/base/clock.h"
#include "proto/base/cond.h"
#include "proto/base/minmax.h"
#include "proto/base/thread.h"
#include "proto/rpc/client_internal.h"

/* Held while a client is added or removed, and so while the thread starts or ends. */
static pthread_mutex_t life_mutex = PTHREAD_MUTEX_INITIALIZER;

static struct {
    pthread_mutex_t mutex; /* all below. It is taken after a client's, never before */
    pthread_cond_t wake;
    pthread_cond_t left;
    struct list clients;             /* the thread runs while there are some */
    const struct rpc_client *inside; /* whose calls it is ending */
    uint64_t check_at_ms;
    pthread_t thread;
} timer = {.mutex = PTHREAD_MUTEX_INITIALIZER,
           .wake = PTHREAD_COND_INITIALIZER,
           .left = PTHREAD_COND_INITIALIZER,
           .clients = {&timer.clients, &timer.clients}};

static uint64_t check_at_ms(const struct rpc_client *c)
{
    return __atomic_load_n(&c->check_at_ms, __ATOMIC_RELAXED);
}

static void clients_check(uint64_t now_ms)
{
    timer.check_at_ms = UINT64_MAX;
    LIST_FOREACH (it, &timer.clients) {
        struct rpc_client *c = LIST_ENTRY(it, struct rpc_client, timer_link);
        if (check_at_ms(c) <= now_ms) {
            timer.inside = c;
            (void)pthread_mutex_unlock(&timer.mutex);
            client_expire(c, now_ms);
            (void)pthread_mutex_lock(&timer.mutex);
            timer.inside = NULL;
            (void)pthread_cond_broadcast(&timer.left);
        }
        timer.check_at_ms = u64_min(timer.check_at_ms, check_at_ms(c));
    }
}

static void *timer_main(void *arg)
{
    (void)pthread_mutex_lock(&timer.mutex);
    while (!list_empty(&timer.clients)) {
        uint64_t now_ms = clock_mono_ms(clock_system());
        if (timer.check_at_ms <= now_ms) {
            clients_check(now_ms);
        } else if (timer.check_at_ms == UINT64_MAX) {
            (void)pthread_cond_wait(&timer.wake, &timer.mutex);
        } else {
            cond_wait_ms(&timer.wake, &timer.mutex, timer.check_at_ms - now_ms);
        }
    }
    (void)pthread_mutex_unlock(&timer.mutex);
    return arg;
}

enum err client_timer_add(struct rpc_client *c)
{
    (void)pthread_mutex_lock(&life_mutex);
    (void)pthread_mutex_lock(&timer.mutex);
    bool runs = !list_empty(&timer.clients) || thread_create("pb-rpc-timer", timer_main, NULL, &timer.thread) == OK;
    if (runs) {
        list_push_back(&timer.clients, &c->timer_link);
    }
    (void)pthread_mutex_unlock(&timer.mutex);
    (void)pthread_mutex_unlock(&life_mutex);
    if (!runs) {
        return ERR_NOMEM;
    }
    return OK;
}

void client_timer_remove(struct rpc_client *c)
{
    (void)pthread_mutex_lock(&life_mutex);
    (void)pthread_mutex_lock(&timer.mutex);
    while (timer.inside == c) {
        (void)pthread_cond_wait(&timer.left, &timer.mutex);
    }
    list_remove(&c->timer_link);
    bool last = list_empty(&timer.clients);
    (void)pthread_mutex_unlock(&timer.mutex);
    if (last) {
        (void)pthread_cond_signal(&timer.wake);
        (void)pthread_join(timer.thread, NULL);
    }
    (void)pthread_mutex_unlock(&life_mutex);
}

void client_timer_wake_at(uint64_t at_ms)
{
    (void)pthread_mutex_lock(&timer.mutex);
    if (at_ms < timer.check_at_ms) {
        timer.check_at_ms = at_ms;
        (void)pthread_cond_signal(&timer.wake);
    }
    (void)pthread_mutex_unlock(&timer.mutex);
}
