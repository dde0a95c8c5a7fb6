#include "frontend/net/loop.h"

#include <sched.h>

#include "frontend/net/loop_internal.h"
#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/heap_end.h"
#include "proto/base/liveness.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define HEAP_RELEASE_INTERVAL_MS 10000

static _Thread_local struct loop *current;

struct loop *loop_current(void)
{
    return current;
}

enum err loop_new(const struct loop_config *cfg, struct loop **out_loop)
{
    struct loop *l = mem_zalloc(sizeof(*l));
    TRY_ALLOC(l);
    int error = 0;
    enum err e = io_new(cfg->backend, &l->io, &error);
    if (e != OK) {
        mem_free(l);
        return e;
    }
    l->index = cfg->index;
    l->now_ms = clock_mono_ms(clock_system());
    queue_init(&l->posted);
    list_init(&l->deferred);
    list_init(&l->budget.holding);
    list_init(&l->budget.waiting);
    conn_shares_init(&l->budget.shares);
    wheel_init(&l->wheel, l->now_ms);
    fiber_pool_init(l, cfg->fibers_max);
    *out_loop = l;
    return OK;
}

void loop_free(struct loop *l)
{
    if (l == NULL) {
        return;
    }
    /* The last task may have run while its poster is still about to wake the loop. */
    while (__atomic_load_n(&l->posting, __ATOMIC_ACQUIRE) != 0) {
        (void)sched_yield();
    }
    fiber_pool_fini(l);
    conn_shares_fini(&l->budget.shares);
    io_free(l->io);
    mem_free(l);
}

unsigned loop_index(const struct loop *l)
{
    return l->index;
}

uint64_t loop_mono_ms(const struct loop *l)
{
    return l->now_ms;
}

/* --- a round --- */

static void run_posted(struct loop *l)
{
    struct queue_node *n = queue_take(&l->posted);
    while (n != NULL) {
        struct loop_task *t = LIST_ENTRY(n, struct loop_task, node);
        n = n->next; /* the task is the poster's again once its function is called */
        t->fn(l, t);
    }
}

static void run_deferred(struct loop *l)
{
    for (struct list *n = list_pop_front(&l->deferred); n != NULL; n = list_pop_front(&l->deferred)) {
        struct loop_defer *d = LIST_ENTRY(n, struct loop_defer, node);
        d->fn(l, d);
    }
}

static bool posted_empty(struct loop *l)
{
    return __atomic_load_n(&l->posted.top, __ATOMIC_ACQUIRE) == NULL;
}

static bool loop_stopping(struct loop *l)
{
    return __atomic_load_n(&l->stop, __ATOMIC_ACQUIRE);
}

static uint64_t wait_ms(struct loop *l)
{
    if (!posted_empty(l) || fiber_pool_can_run(l) || fiber_pool_can_feed(l) || loop_stopping(l)) {
        return 0;
    }
    uint64_t ms = wheel_wait_ms(&l->wheel, l->now_ms);
    return u64_min(ms, LIVENESS_MS_MAX);
}

/* Every access is an exchange. So either a poster finds the loop asleep, or wait_ms finds the poster's task. */
static bool asleep_exchange(struct loop *l, bool asleep)
{
    return __atomic_exchange_n(&l->asleep, asleep, __ATOMIC_ACQ_REL);
}

/* Deferred work comes last, as it deals with what tasks, timers and fibers have done to a connection (conn_turn). */
static void round_run(struct loop *l)
{
    run_posted(l);
    wheel_advance(&l->wheel, l, l->now_ms);
    fiber_pool_run(l);
    fiber_pool_feed(l);
    run_deferred(l);
}

/* Periodically returns freed memory to the kernel, because glibc would keep it after a burst of clients. */
static void heap_release_if_due(const struct loop *l, uint64_t *io_last_ms)
{
    if (l->now_ms - *io_last_ms >= HEAP_RELEASE_INTERVAL_MS) {
        heap_end_release();
        *io_last_ms = l->now_ms;
    }
}

void loop_run(struct loop *l)
{
    struct liveness liveness;
    ASSERT(current == NULL);
    current = l;
    liveness_begin(&liveness, "event loop");
    io_start(l->io);
    l->now_ms = clock_mono_ms(clock_system());
    uint64_t heap_released_ms = l->now_ms;
    while (!loop_stopping(l)) {
        round_run(l);
        heap_release_if_due(l, &heap_released_ms);
        (void)asleep_exchange(l, true);
        io_wait(l->io, wait_ms(l));
        (void)asleep_exchange(l, false);
        l->now_ms = clock_mono_ms(clock_system());
        io_dispatch(l->io);
        liveness_beat(&liveness);
    }
    round_run(l); /* what was posted before the stop still runs */
    io_finish(l->io);
    liveness_end(&liveness);
    current = NULL;
}

void loop_stop(struct loop *l)
{
    __atomic_store_n(&l->stop, true, __ATOMIC_RELEASE);
    io_wake(l->io);
}

void loop_post(struct loop *l, struct loop_task *t)
{
    __atomic_add_fetch(&l->posting, 1, __ATOMIC_RELAXED);
    if (queue_push(&l->posted, &t->node) && asleep_exchange(l, false)) {
        io_wake(l->io);
    }
    __atomic_sub_fetch(&l->posting, 1, __ATOMIC_RELEASE);
}

/* --- deferred work --- */

void loop_defer_init(struct loop_defer *d, void (*fn)(struct loop *l, struct loop_defer *d))
{
    list_init(&d->node);
    d->fn = fn;
}

void loop_defer(struct loop *l, struct loop_defer *d)
{
    if (list_empty(&d->node)) {
        list_push_back(&l->deferred, &d->node);
    }
}

void loop_defer_cancel(struct loop_defer *d)
{
    list_remove(&d->node);
}

/* --- timers --- */

void loop_timer_init(struct loop_timer *t, void (*fn)(struct loop *l, struct loop_timer *t))
{
    list_init(&t->node);
    t->fn = fn;
    t->at_ms = 0;
    t->armed = false;
}

void loop_timer_arm(struct loop *l, struct loop_timer *t, uint64_t delay_ms)
{
    loop_timer_cancel(l, t);
    t->at_ms = delay_ms > UINT64_MAX - l->now_ms ? UINT64_MAX : l->now_ms + delay_ms;
    t->armed = true;
    wheel_insert(&l->wheel, t);
}

void loop_timer_cancel(struct loop *l, struct loop_timer *t)
{
    (void)l;
    if (t->armed) {
        list_remove(&t->node);
        t->armed = false;
    }
}
