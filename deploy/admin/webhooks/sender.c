#include "deploy/admin/webhooks/sender.h"

#include "deploy/admin/verbs/quiet.h"
#include "deploy/admin/verbs/webhooks/webhook.h"
#include "deploy/admin/webhooks/batch.h"
#include "deploy/admin/webhooks/health_report.h"
#include "deploy/config/connections/routing.h"
#include "proto/base/explain.h"
#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define POLL_MS 500
#define POLL_IDLE_MS 2000 /* while there is no webhook */
#define HEALTH_CHECKS_A_DELAY 4
#define END_MS 1000
#define END_POLL_MS 10
#define WHY_BYTES_MAX 1024

/* Its thread starts when it is first needed. */
struct webhook_worker {
    struct webhook_sender *sender;
    struct job job;
    uint64_t webhook; /* atomic: the poller sets it, and the worker clears it; 0: it is free */
};

struct webhook_sender {
    struct gateways *gateways;
    struct webhook_client client;
    uint64_t health_delay_ms;
    bool health_wanted; /* atomic */
    struct job poller;
    struct job health;
    struct webhook_worker workers[WEBHOOKS_STORED_MAX]; /* a removed webhook may still have one */
};

/* Other alerts tell of a directory that does not answer. */
static void failure_log(const struct webhook_sender *s, enum err e)
{
    static const enum err expected[] = {
        OK, ERR_LOCKED, ERR_NOTFOUND, ERR_UNSUPPORTED, ERR_UNAVAILABLE, ERR_NOT_LEADER, ERR_TIMEOUT, ERR_CLOSED};
    bool quiet = job_stopping(&s->poller);
    for (size_t i = 0; i < sizeof(expected) / sizeof(expected[0]); i++) {
        quiet = quiet || e == expected[i];
    }
    if (!quiet) {
        log_warn("webhook.storage",
                 "could not read webhooks from storage or record their results; this will be retried", LOG_ERR(e));
    }
}

static enum err caller_open(const struct webhook_sender *s, struct verb_quiet *q)
{
    q->verb.gateways = s->gateways;
    return verb_quiet_open(q, "webhook send", "");
}

/* --- workers --- */

static enum err worker_send(const struct webhook_sender *s, uint64_t webhook)
{
    SCOPED(verb_quiet_close) struct verb_quiet q = {.failed = false};
    TRY(caller_open(s, &q));
    for (bool more = true; more && !job_stopping(&s->poller);) {
        TRY(webhook_batch_run(&q.verb, &s->client, webhook, &more));
        arena_reset(&q.verb.arena);
    }
    return OK;
}

static void worker_run(void *arg)
{
    struct webhook_worker *w = arg;
    do {
        const uint64_t webhook = __atomic_load_n(&w->webhook, __ATOMIC_ACQUIRE);
        if (webhook != 0) {
            failure_log(w->sender, worker_send(w->sender, webhook));
            __atomic_store_n(&w->webhook, 0, __ATOMIC_RELEASE);
        }
    } while (job_sleep(&w->job, WEBHOOK_DAY_MS) == OK);
}

/* With 0: a free one. */
static struct webhook_worker *worker_find(struct webhook_sender *s, uint64_t webhook)
{
    for (struct webhook_worker *w = s->workers; w < s->workers + WEBHOOKS_STORED_MAX; w++) {
        if (__atomic_load_n(&w->webhook, __ATOMIC_ACQUIRE) == webhook) {
            return w;
        }
    }
    return NULL;
}

static enum err worker_assign(struct webhook_sender *s, uint64_t webhook)
{
    struct webhook_worker *w = worker_find(s, 0);
    if (w == NULL || worker_find(s, webhook) != NULL) {
        return OK;
    }
    if (!w->job.started) {
        w->sender = s;
        TRY(job_start(&w->job, "pb-webhook", worker_run, w));
    }
    __atomic_store_n(&w->webhook, webhook, __ATOMIC_RELEASE);
    job_wake(&w->job);
    return OK;
}

/* --- health --- */

static enum err health_look(const struct webhook_sender *s)
{
    SCOPED(verb_quiet_close) struct verb_quiet q = {.failed = false};
    TRY(caller_open(s, &q));
    return webhook_health_report(&q.verb, s->health_delay_ms);
}

static void health_run(void *arg)
{
    struct webhook_sender *s = arg;
    while (job_sleep(&s->health, s->health_delay_ms / HEALTH_CHECKS_A_DELAY) == OK) {
        if (__atomic_load_n(&s->health_wanted, __ATOMIC_RELAXED)) {
            failure_log(s, health_look(s));
        }
    }
}

/* --- the poller --- */

static enum err poller_look(struct webhook_sender *s, uint64_t *out_pause_ms)
{
    SCOPED(verb_quiet_close) struct verb_quiet q = {.failed = false};
    const Pb__ReadWebhooksResult *all;
    bool health_wanted = false;
    TRY(caller_open(s, &q));
    TRY(verb_webhooks_read(&q.verb, &all));
    for (size_t i = 0; i < all->n_webhooks; i++) {
        health_wanted = health_wanted || webhook_wants(all->webhooks[i], PB__WEBHOOK_EVENT__TYPE__HEALTH_CHANGED);
        if (all->webhooks[i]->due) {
            TRY(worker_assign(s, all->webhooks[i]->id));
        }
    }
    __atomic_store_n(&s->health_wanted, health_wanted, __ATOMIC_RELAXED);
    *out_pause_ms = all->n_webhooks > 0 ? POLL_MS : POLL_IDLE_MS;
    return OK;
}

static void poller_run(void *arg)
{
    struct webhook_sender *s = arg;
    enum err before = OK;
    for (uint64_t pause_ms = POLL_MS; job_sleep(&s->poller, pause_ms) == OK;) {
        pause_ms = POLL_IDLE_MS;
        const enum err e = poller_look(s, &pause_ms);
        if (e != before) {
            failure_log(s, e);
        }
        before = e;
    }
}

/* --- life --- */

/* The API may share a configuration that names a file which only the relays have. It serves all the same. */
static enum err tls_open(const struct config *c, struct tls_client **out)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (tls_client_new(routing_authorities(c), out, &why) == OK) {
        return OK;
    }
    log_warn("webhook.no_authorities",
             "no certificate authority is trusted, so requests to webhooks with an https URL fail",
             LOG_SLICE("why", buf_slice(&why)));
    return tls_client_new(NULL, out, &why);
}

enum err webhook_sender_open(const struct config *c, struct gateways *gateways, struct webhook_sender **out,
                             struct buf *why)
{
    struct webhook_sender *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    *out = s;
    s->gateways = gateways;
    s->health_delay_ms = c->api_webhook_health_delay_ms;
    s->client = (struct webhook_client){.timeout_ms = c->api_webhook_timeout_ms,
                                        .retry_ms = c->api_webhook_retry_ms,
                                        .sender = rng_u64(rng_system()),
                                        .stopped = &s->poller.stopping};
    enum err e = networks_parse(c->api_webhook_networks, &s->client.allowed, why);
    if (e != OK) {
        return EXPLAIN(why, e, " (api.webhook_networks)");
    }
    TRY(tls_open(c, &s->client.tls));
    TRY(job_start(&s->health, "pb-hook-health", health_run, s));
    return job_start(&s->poller, "pb-webhooks", poller_run, s);
}

void webhook_sender_end(struct webhook_sender *s)
{
    unsigned waited_ms = 0;
    if (s == NULL) {
        return;
    }
    job_cancel(&s->poller);
    job_cancel(&s->health);
    for (size_t i = 0; i < WEBHOOKS_STORED_MAX; i++) {
        while (__atomic_load_n(&s->workers[i].webhook, __ATOMIC_ACQUIRE) != 0 && waited_ms < END_MS) {
            backend_pause(END_POLL_MS);
            waited_ms += END_POLL_MS;
        }
    }
}

void webhook_sender_close(struct webhook_sender *s)
{
    if (s == NULL) {
        return;
    }
    job_stop(&s->poller);
    job_stop(&s->health);
    for (size_t i = 0; i < WEBHOOKS_STORED_MAX; i++) {
        job_stop(&s->workers[i].job);
    }
    tls_client_free(s->client.tls);
    mem_free(s);
}
