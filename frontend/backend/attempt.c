#include "frontend/backend/attempt.h"

#include "frontend/net/fiber.h"
#include "proto/base/assert.h"
#include "proto/base/cond.h"
#include "proto/base/metrics.h"

#define LOST_CHECK_MS 250

METRIC_COUNTER(metric_cut, "pillarbox_backend_cut_total",
               "Number of storage calls cancelled because their node stopped responding or lost leadership.");

static void answer_is_late(const struct attempt *a)
{
    if (!a->may_be_slow) {
        nodes_suspect(a->nodes, &a->route);
    }
}

/* --- on a fiber --- */

static void parked_wake(struct loop *l, struct loop_task *t)
{
    struct attempt *a = (struct attempt *)(void *)((char *)t - offsetof(struct attempt, parked.task));
    (void)l;
    a->done = true;
    fiber_wake(a->fiber);
}

static void parked_answered(struct rpc_call *c)
{
    struct attempt *a = c->user;
    loop_post(a->parked.loop, &a->parked.task);
}

static void parked_late(struct loop *l, struct loop_timer *t)
{
    struct attempt *a = (struct attempt *)(void *)((char *)t - offsetof(struct attempt, parked.timer));
    (void)l;
    answer_is_late(a);
    fiber_wake(a->fiber);
}

static void parked_sleep(struct attempt *a, bool watched)
{
    if (watched && !a->parked.timer.armed) {
        loop_timer_arm(a->parked.loop, &a->parked.timer, LOST_CHECK_MS);
    }
    fiber_park();
}

/* --- on a thread --- */

static void blocked_answered(struct rpc_call *c)
{
    struct attempt *a = c->user;
    (void)pthread_mutex_lock(&a->blocked.lock);
    a->blocked.answered = true;
    (void)pthread_cond_signal(&a->blocked.wake);
    (void)pthread_mutex_unlock(&a->blocked.lock);
}

static void blocked_sleep(struct attempt *a, bool watched)
{
    (void)pthread_mutex_lock(&a->blocked.lock);
    if (!a->blocked.answered) {
        cond_wait_ms(&a->blocked.wake, &a->blocked.lock, LOST_CHECK_MS);
    }
    a->done = a->blocked.answered;
    (void)pthread_mutex_unlock(&a->blocked.lock);
    if (watched && !a->done) {
        answer_is_late(a);
    }
}

/* --- on either --- */

static void attempt_begin(struct attempt *a)
{
    a->fiber = fiber_self();
    a->done = false;
    a->call.status = OK;
    a->call.user = a;
    if (a->fiber != NULL) {
        a->call.done = parked_answered;
        a->parked.loop = fiber_loop();
        a->parked.task.fn = parked_wake;
        loop_timer_init(&a->parked.timer, parked_late);
        return;
    }
    ASSERT(fiber_loop() == NULL); /* a loop must not block */
    a->call.done = blocked_answered;
    a->blocked.answered = false;
    (void)pthread_mutex_init(&a->blocked.lock, NULL);
    (void)pthread_cond_init(&a->blocked.wake, NULL);
}

static void attempt_end(struct attempt *a)
{
    if (a->fiber != NULL) {
        loop_timer_cancel(a->parked.loop, &a->parked.timer);
    } else {
        (void)pthread_cond_destroy(&a->blocked.wake);
        (void)pthread_mutex_destroy(&a->blocked.lock);
    }
    if (a->nodes == NULL) {
        return;
    }
    if (a->call.status == ERR_TIMEOUT) {
        nodes_suspect(a->nodes, &a->route);
    }
    nodes_give(a->nodes, &a->route);
}

enum err attempt_send(struct attempt *a)
{
    attempt_begin(a);
    enum err e = rpc_client_send(a->route.client, &a->call);
    if (e != OK) {
        attempt_end(a);
    }
    return e;
}

enum err attempt_wait(struct attempt *a)
{
    const bool watched = a->nodes != NULL && !nodes_alone(a->nodes);
    while (!a->done) {
        if (a->fiber != NULL) {
            parked_sleep(a, watched);
        } else {
            blocked_sleep(a, watched);
        }
        if (!a->done && ((watched && nodes_lost(a->nodes, &a->route)) || (a->cancel != NULL && *a->cancel)) &&
            rpc_client_cancel(a->route.client, &a->call)) {
            metric_inc(&metric_cut);
            a->call.status = ERR_UNAVAILABLE;
            break;
        }
    }
    attempt_end(a);
    if (a->call.status != OK) {
        return ERR_RECEIVED(a->call.status);
    }
    return ERR_RECEIVED(a->call.reply.head.status);
}
