#include "storage/node/requests/pacer.h"

#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "storage/node/requests/pace_queue.h"

#define PACER_IDLE_MS 60000

METRIC_COUNTER_L(metric_busy_delayed, "pillarbox_storage_busy_requests_total",
                 "Number of requests of busy accounts that were held back in favour of other accounts, by result.",
                 "result=\"delayed\"");
METRIC_COUNTER_L(metric_busy_refused, "pillarbox_storage_busy_requests_total",
                 "Number of requests of busy accounts that were held back in favour of other accounts, by result.",
                 "result=\"refused\"");

struct pacer {
    struct pacer_config cfg;
    struct job job;
    pthread_mutex_t lock; /* It protects the following fields. */
    uint64_t wake_ms;     /* When the thread will look at the queue again. */
    struct pace_queue queue;
};

/* Passes on the requests that are due, or all of them. Returns the milliseconds until the next one is due. */
static uint64_t due_requests_run(struct pacer *p, bool all)
{
    pthread_mutex_lock(&p->lock);
    uint64_t now_ms = clock_mono_ms(p->cfg.clock);
    for (struct rpc_request *r; (r = pace_queue_take(&p->queue, all ? UINT64_MAX : now_ms)) != NULL;) {
        const struct rpc_head head = r->head;
        pthread_mutex_unlock(&p->lock);
        p->cfg.run(p->cfg.ctx, r);
        pthread_mutex_lock(&p->lock);
        now_ms = clock_mono_ms(p->cfg.clock);
        pace_queue_passed_on(&p->queue, &head, now_ms);
    }
    p->wake_ms = u64_min(pace_queue_due_ms(&p->queue), now_ms + PACER_IDLE_MS);
    const uint64_t wait_ms = u64_minus(p->wake_ms, now_ms);
    pthread_mutex_unlock(&p->lock);
    return wait_ms;
}

static void pacer_run(void *arg)
{
    struct pacer *p = arg;
    while (job_sleep(&p->job, due_requests_run(p, false)) == OK) {
    }
    (void)due_requests_run(p, true);
}

static void pacer_answered(void *pacer, const struct rpc_request *r, enum err status)
{
    struct pacer *p = pacer;
    (void)status;
    pthread_mutex_lock(&p->lock);
    pace_queue_answered(&p->queue, r, clock_mono_ms(p->cfg.clock));
    pthread_mutex_unlock(&p->lock);
}

/* The requests of `ctl` and of the API are never delayed. They ask to be forwarded, or have been forwarded by another
 * node. Nodes call each other by the protocol that carries no large replies. */
static bool is_of_mail_client(const struct rpc_request *r)
{
    const bool is_of_node = r->peer != NULL && !r->carries_large;
    return r->head.shard.v != 0 && !r->head.forward && !is_of_node && r->on_reply == NULL;
}

static enum pace_decision pacer_decide(struct pacer *p, struct rpc_request *r)
{
    pthread_mutex_lock(&p->lock);
    const enum pace_decision decision = pace_queue_admit(&p->queue, r, clock_mono_ms(p->cfg.clock));
    if (decision == PACE_RUN || decision == PACE_WAIT) {
        r->on_reply = pacer_answered;
        r->on_reply_user = p;
    }
    const bool is_due_earlier = decision == PACE_WAIT && pace_queue_due_ms(&p->queue) < p->wake_ms;
    if (is_due_earlier) {
        p->wake_ms = 0;
    }
    pthread_mutex_unlock(&p->lock);
    if (is_due_earlier) {
        job_wake(&p->job);
    }
    return decision;
}

void pacer_submit(struct pacer *p, struct rpc_request *r)
{
    switch (is_of_mail_client(r) ? pacer_decide(p, r) : PACE_IGNORE) {
    case PACE_IGNORE:
    case PACE_RUN:
        p->cfg.run(p->cfg.ctx, r);
        break;
    case PACE_WAIT:
        metric_inc(&metric_busy_delayed);
        break;
    case PACE_REFUSE:
        metric_inc(&metric_busy_refused);
        rpc_request_reply(r, ERR_OVERLOAD, 0, slice_str(""), slice_str(""));
        break;
    }
}

enum err pacer_open(const struct pacer_config *cfg, struct pacer **out)
{
    struct pacer *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    p->cfg = *cfg;
    pthread_mutex_init(&p->lock, NULL);
    pace_queue_init(&p->queue, &cfg->limits);
    metric_register(&metric_busy_delayed);
    metric_register(&metric_busy_refused);
    const enum err e = job_start(&p->job, "pb-pacer", pacer_run, p);
    if (e != OK) {
        pacer_free(p);
        return e;
    }
    *out = p;
    return OK;
}

void pacer_stop(struct pacer *p)
{
    if (p != NULL) {
        job_stop(&p->job);
    }
}

void pacer_free(struct pacer *p)
{
    if (p != NULL) {
        pthread_mutex_destroy(&p->lock);
        mem_free(p);
    }
}
