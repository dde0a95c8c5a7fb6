#include "deploy/program/roles/storage/proof_watch.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/admin/verbs/tenants/proofs.h"
#include "deploy/config/connections/routing.h"
#include "frontend/backend/gateways.h"
#include "proto/base/clock.h"
#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "storage/node/node.h"

#define WHY_BYTES_MAX 1024

struct proof_watch {
    const struct config *config;
    const struct node *node;
    struct job job;
    char host[256];     /* for the audit log */
    uint64_t before_ms; /* when the last whole round began */

    /* Of the round that is under way. A new client of DNS remembers no missing record. */
    pthread_mutex_t lock;
    struct gateways *gateways;
    struct dns *dns;
};

static void proof_log(const Pb__HostedDomain *d, uint64_t claimant, const char *why)
{
    if (why != NULL) {
        log_warn(
            "domain.proof_failed",
            "the ownership of a pending domain was proven in DNS, but the proof cannot be recorded in the cluster yet",
            LOG_STR("domain", d->name), LOG_STR("why", why));
    } else if (claimant != 0) {
        log_info("domain.yielded",
                 "another tenant has proven that it owns a pending domain; the former tenant's addresses in that "
                 "domain were renamed",
                 LOG_STR("domain", d->name), LOG_STR("former_tenant", d->tenant_name));
    } else {
        log_info("domain.proven", "the ownership of a pending domain was proven in DNS", LOG_STR("domain", d->name),
                 LOG_STR("tenant", d->tenant_name));
    }
}

/* With the lock. */
static enum err clients_open(struct proof_watch *w, struct buf *why)
{
    char url[PATH_MAX];
    const struct dns_config resolvers = routing_dns_config(w->config);
    if (job_stopping(&w->job)) {
        return ERR_SHUTDOWN;
    }
    snprintf(url, sizeof(url), "ipc://%s/ctl.sock", w->config->data_dir);
    TRY(gateways_open(url, NULL, &w->gateways, why));
    return dns_open(&resolvers, &w->dns, why);
}

static void clients_close(struct proof_watch *w)
{
    (void)pthread_mutex_lock(&w->lock);
    dns_close(w->dns);
    gateways_close(w->gateways);
    w->dns = NULL;
    w->gateways = NULL;
    (void)pthread_mutex_unlock(&w->lock);
}

static enum err round_run(struct proof_watch *w, struct buf *why)
{
    const struct verb_proofs round = {.config = w->config,
                                      .dns = w->dns,
                                      .now_ms = clock_wall_ms(clock_system()),
                                      .before_ms = w->before_ms,
                                      .tell = proof_log};
    SCOPED(verb_quiet_close) struct verb_quiet q = {.verb.gateways = w->gateways};
    TRY(verb_quiet_open(&q, "domain prove", w->host));
    enum err e = verb_proofs_round(&q, &round);
    if (e != OK) {
        TRY(buf_append_str(why, verb_quiet_why(&q, e)));
        return e;
    }
    w->before_ms = round.now_ms;
    return OK;
}

static void proofs_look(struct proof_watch *w)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    (void)pthread_mutex_lock(&w->lock);
    enum err e = clients_open(w, &why);
    (void)pthread_mutex_unlock(&w->lock);
    if (e == OK) {
        e = round_run(w, &why);
    }
    clients_close(w);
    if (e != OK && !job_stopping(&w->job)) {
        log_warn("domain.proofs_unread", "cannot check the DNS records that prove the ownership of pending domains",
                 LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
    }
}

static void proof_watch_run(void *arg)
{
    struct proof_watch *w = arg;
    while (job_sleep(&w->job, w->config->dns_proof_interval_ms) == OK) {
        if (node_leads_pending_domains(w->node)) {
            proofs_look(w);
        }
    }
}

enum err proof_watch_start(const struct config *c, const struct node *node, struct proof_watch **out)
{
    struct proof_watch *w = mem_zalloc(sizeof(*w));
    TRY_ALLOC(w);
    *w = (struct proof_watch){.config = c, .node = node, .lock = PTHREAD_MUTEX_INITIALIZER};
    (void)gethostname(w->host, sizeof(w->host) - 1); /* stays empty */
    enum err e = job_start(&w->job, "pb-proofs", proof_watch_run, w);
    if (e != OK) {
        mem_free(w);
        return e;
    }
    *out = w;
    return OK;
}

void proof_watch_stop(struct proof_watch *w)
{
    if (w == NULL) {
        return;
    }
    job_cancel(&w->job);
    (void)pthread_mutex_lock(&w->lock);
    if (w->gateways != NULL) {
        gateways_cancel(w->gateways);
    }
    if (w->dns != NULL) {
        dns_stop(w->dns);
    }
    (void)pthread_mutex_unlock(&w->lock);
    job_stop(&w->job);
    mem_free(w);
}
