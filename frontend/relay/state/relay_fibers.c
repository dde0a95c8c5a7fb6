#include "frontend/relay/state/relay_fibers.h"

#include "frontend/net/fiber.h"

struct waiter {
    struct list node;
    struct loop_timer timer;
    struct fiber *fiber;
};

static void waiter_expired(struct loop *l, struct loop_timer *t)
{
    (void)l;
    fiber_wake(LIST_ENTRY(t, struct waiter, timer)->fiber);
}

void relay_wait(struct list *waiters, uint64_t ms)
{
    struct waiter w = {.fiber = fiber_self()};
    loop_timer_init(&w.timer, waiter_expired);
    loop_timer_arm(fiber_loop(), &w.timer, ms);
    list_push_back(waiters, &w.node);
    fiber_park();
    list_remove(&w.node);
    loop_timer_cancel(fiber_loop(), &w.timer);
}

void relay_wake_all(struct list *waiters)
{
    LIST_FOREACH (it, waiters) {
        fiber_wake(LIST_ENTRY(it, struct waiter, node)->fiber);
    }
}

static void pool_work(void *arg)
{
    struct relay_pool *pool = arg;
    while (!list_empty(&pool->jobs)) {
        pool->work(list_pop_front(&pool->jobs));
    }
    pool->fibers--;
}

/* A fiber that the loop itself spawns runs until it blocks before fiber_spawn returns. */
static void pool_spawn(struct loop *l, struct loop_task *t)
{
    struct relay_pool *pool = LIST_ENTRY(t, struct relay_pool, task);
    pool->posted = false;
    while (!list_empty(&pool->jobs) && pool->fibers < pool->fibers_max) {
        pool->fibers++;
        if (fiber_spawn(l, pool_work, pool) != OK) {
            pool->fibers--;
            return;
        }
    }
}

void relay_pool_init(struct relay_pool *pool, struct loop *loop, unsigned fibers_max, void (*work)(struct list *job))
{
    *pool = (struct relay_pool){.loop = loop, .work = work, .fibers_max = fibers_max, .task.fn = pool_spawn};
    list_init(&pool->jobs);
}

void relay_pool_start(struct relay_pool *pool)
{
    if (!pool->posted && !list_empty(&pool->jobs)) {
        pool->posted = true;
        loop_post(pool->loop, &pool->task);
    }
}

void relay_pool_add(struct relay_pool *pool, struct list *job)
{
    list_push_back(&pool->jobs, job);
    relay_pool_start(pool);
}
