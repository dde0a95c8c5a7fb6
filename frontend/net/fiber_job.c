#include "frontend/net/fiber_job.h"

#include "frontend/net/fiber.h"

#define END_POLL_MS 10

struct fiber_job_sleeper {
    struct list node;
    struct loop_timer timer;
    struct fiber *fiber;
};

bool fiber_job_stopping(const struct fiber_job *j)
{
    return job_stopping(&j->job);
}

/* --- sleeping --- */

static enum err park_until(struct fiber_job *j, struct fiber_job_sleeper *s, const bool *flag, bool value)
{
    list_push_back(&j->sleepers, &s->node);
    while (*flag != value && !fiber_job_stopping(j)) {
        fiber_park();
    }
    list_remove(&s->node);
    return fiber_job_stopping(j) ? ERR_SHUTDOWN : OK;
}

static void sleep_over(struct loop *loop, struct loop_timer *timer)
{
    (void)loop;
    fiber_wake(LIST_ENTRY(timer, struct fiber_job_sleeper, timer)->fiber);
}

enum err fiber_job_sleep(struct fiber_job *j, uint64_t ms)
{
    struct fiber_job_sleeper s = {.fiber = fiber_self()};
    loop_timer_init(&s.timer, sleep_over);
    loop_timer_arm(j->loop, &s.timer, ms);
    enum err e = park_until(j, &s, &s.timer.armed, false);
    loop_timer_cancel(j->loop, &s.timer);
    return e;
}

enum err fiber_job_await(struct fiber_job *j)
{
    struct fiber_job_sleeper s = {.fiber = fiber_self()};
    TRY(park_until(j, &s, &j->woken, true));
    j->woken = false;
    return OK;
}

static void sleepers_wake(struct fiber_job *j)
{
    LIST_FOREACH (it, &j->sleepers) {
        fiber_wake(LIST_ENTRY(it, struct fiber_job_sleeper, node)->fiber);
    }
}

static void wake_task_run(struct loop *loop, struct loop_task *task)
{
    struct fiber_job *j = LIST_ENTRY(task, struct fiber_job, wake_task);
    (void)loop;
    j->woken = __atomic_exchange_n(&j->wake_posted, false, __ATOMIC_ACQ_REL);
    sleepers_wake(j);
}

void fiber_job_wake(struct fiber_job *j)
{
    if (!__atomic_exchange_n(&j->wake_posted, true, __ATOMIC_ACQ_REL)) {
        loop_post(j->loop, &j->wake_task);
    }
}

/* --- life --- */

static void cancel_task_run(struct loop *loop, struct loop_task *task)
{
    struct fiber_job *j = LIST_ENTRY(task, struct fiber_job, cancel_task);
    (void)loop;
    if (j->on_cancel != NULL) {
        j->on_cancel(j->arg);
    }
    sleepers_wake(j);
}

static void first_fiber(void *arg)
{
    struct fiber_job *j = arg;
    j->run(j->arg);
    while (loop_fibers(j->loop) > 1) {
        fiber_sleep(END_POLL_MS);
    }
    loop_stop(j->loop);
}

static void loop_job(void *loop)
{
    loop_run(loop);
}

enum err fiber_job_start(struct fiber_job *j, const char *name, void (*run)(void *arg), void *arg)
{
    const struct loop_config cfg = {.backend = IO_BACKEND_EPOLL};
    j->run = run;
    j->arg = arg;
    j->wake_task.fn = wake_task_run;
    j->cancel_task.fn = cancel_task_run;
    list_init(&j->sleepers);
    TRY(loop_new(&cfg, &j->loop));
    TRY(fiber_spawn(j->loop, first_fiber, j));
    enum err e = job_start(&j->job, name, loop_job, j->loop);
    if (e != OK) {
        job_cancel(&j->job);
        loop_run(j->loop); /* ends the fiber */
    }
    return e;
}

void fiber_job_cancel(struct fiber_job *j)
{
    if (j->job.started && !fiber_job_stopping(j)) {
        job_cancel(&j->job);
        loop_post(j->loop, &j->cancel_task);
    }
}

void fiber_job_stop(struct fiber_job *j)
{
    fiber_job_cancel(j);
    job_stop(&j->job);
    loop_free(j->loop);
    j->loop = NULL;
}
