#include "frontend/net/chore.h"

#include "frontend/net/fiber.h"

#define END_STEP_MS 10

struct sleeper {
    struct list node;
    struct loop_timer timer;
    struct fiber *fiber;
};

static void on_timer(struct loop *loop, struct loop_timer *timer)
{
    (void)loop;
    fiber_wake(LIST_ENTRY(timer, struct sleeper, timer)->fiber);
}

enum err chore_sleep(struct chore *c, uint64_t ms)
{
    struct sleeper s = {.fiber = fiber_self()};
    loop_timer_init(&s.timer, on_timer);
    loop_timer_arm(c->loop, &s.timer, ms);
    list_push_back(&c->sleepers, &s.node);
    while (s.timer.armed && !c->stopping) {
        fiber_park();
    }
    list_remove(&s.node);
    loop_timer_cancel(c->loop, &s.timer);
    return c->stopping ? ERR_SHUTDOWN : OK;
}

static void on_stop(struct loop *loop, struct loop_task *task)
{
    struct chore *c = LIST_ENTRY(task, struct chore, stop_task);
    (void)loop;
    c->stopping = true;
    LIST_FOREACH (it, &c->sleepers) {
        fiber_wake(LIST_ENTRY(it, struct sleeper, node)->fiber);
    }
}

static void chore_fiber(void *arg)
{
    struct chore *c = arg;
    c->run(c->arg);
    while (loop_fibers(c->loop) > 1) {
        fiber_sleep(END_STEP_MS);
    }
    loop_stop(c->loop);
}

static void *chore_thread(void *arg)
{
    loop_run(arg);
    return NULL;
}

enum err chore_start(struct chore *c, const char *name, void (*run)(void *arg), void *arg)
{
    const struct loop_config cfg = {.backend = IO_BACKEND_EPOLL};
    *c = (struct chore){.run = run, .arg = arg, .stop_task.fn = on_stop};
    list_init(&c->sleepers);
    TRY(loop_new(&cfg, &c->loop));
    TRY(fiber_spawn(c->loop, chore_fiber, c));
    if (pthread_create(&c->thread, NULL, chore_thread, c->loop) != 0) {
        on_stop(c->loop, &c->stop_task);
        loop_run(c->loop); /* ends the fiber */
        return ERR_NOMEM;
    }
    (void)pthread_setname_np(c->thread, name); /* for operators' eyes only */
    c->running = true;
    return OK;
}

void chore_stop(struct chore *c)
{
    if (c->running) {
        loop_post(c->loop, &c->stop_task);
        pthread_join(c->thread, NULL);
    }
    if (c->loop != NULL) {
        loop_free(c->loop);
    }
}
