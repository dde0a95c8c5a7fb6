/* Starts and stops the tables and threads of abuse control. */
#include "frontend/abuse/abuse_internal.h"
#include "proto/base/mem.h"

#define RECHECK_PAUSE_MS 1000

static void recheck_run(void *arg)
{
    struct abuse *g = arg;
    do {
        abuse_recheck_round(g);
    } while (job_sleep(&g->rechecker, RECHECK_PAUSE_MS) == OK);
}

static enum err components_open(struct abuse *g, struct buf *why)
{
    TRY(counters_new(&g->counters));
    TRY(counters_share_open(g->cfg.backend, g->counters, &g->share));
    TRY(client_limits_new(&g->cfg.limits, g->counters, &g->limits));
    TRY(client_records_new(&g->records));
    TRY(client_records_sync_open(g->cfg.backend, g->records, &g->sync));
    if (g->cfg.lists.n > 0 || g->cfg.greylist_suspects) {
        TRY(dns_open(&g->cfg.dns, &g->dns, why));
    }
    if (g->cfg.lists.n > 0) {
        TRY(job_start(&g->rechecker, "pb-dnsbl", recheck_run, g));
    }
    return OK;
}

enum err abuse_new(const struct abuse_config *cfg, struct abuse **out, struct buf *why)
{
    struct abuse *g = mem_zalloc(sizeof(*g));
    TRY_ALLOC(g);
    g->cfg = *cfg;
    pthread_mutex_init(&g->lock, NULL);
    enum err e = components_open(g, why);
    if (e != OK) {
        abuse_free(g);
        return e;
    }
    *out = g;
    return OK;
}

void abuse_stop(struct abuse *g)
{
    if (g != NULL && g->dns != NULL) {
        dns_stop(g->dns);
    }
}

void abuse_free(struct abuse *g)
{
    if (g == NULL) {
        return;
    }
    abuse_stop(g);
    job_stop(&g->rechecker);
    dns_close(g->dns);
    client_records_sync_close(g->sync);
    client_records_free(g->records);
    client_limits_free(g->limits);
    counters_share_close(g->share);
    counters_free(g->counters);
    pthread_mutex_destroy(&g->lock);
    mem_free(g);
}
