#include "frontend/relay/relay_wait.h"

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

static void crew_work(void *arg)
{
    struct relay_crew *c = arg;
    while (!list_empty(&c->jobs)) {
        c->work(list_pop_front(&c->jobs));
    }
    c->fibers--;
}

/* A fiber that the loop itself spawns runs until it blocks before fiber_spawn returns. */
static void crew_spawn(struct loop *l, struct loop_task *t)
{
    struct relay_crew *c = LIST_ENTRY(t, struct relay_crew, task);
    c->posted = false;
    while (!list_empty(&c->jobs) && c->fibers < c->fibers_max) {
        c->fibers++;
        if (fiber_spawn(l, crew_work, c) != OK) {
            c->fibers--;
            return;
        }
    }
}

void relay_crew_init(struct relay_crew *c, struct loop *loop, unsigned fibers_max, void (*work)(struct list *job))
{
    *c = (struct relay_crew){.loop = loop, .work = work, .fibers_max = fibers_max, .task.fn = crew_spawn};
    list_init(&c->jobs);
}

void relay_crew_start(struct relay_crew *c)
{
    if (!c->posted && !list_empty(&c->jobs)) {
        c->posted = true;
        loop_post(c->loop, &c->task);
    }
}

void relay_crew_add(struct relay_crew *c, struct list *job)
{
    list_push_back(&c->jobs, job);
    relay_crew_start(c);
}
