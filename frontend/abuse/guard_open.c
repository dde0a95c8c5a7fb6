/* The guard's parts and threads, from start to end. */
#include "frontend/abuse/guard_internal.h"
#include "proto/base/mem.h"

#define RECHECK_PAUSE_MS 1000

static enum err parts_open(struct guard *g, struct buf *why)
{
    TRY(counters_new(&g->counters));
    TRY(counters_share_open(g->cfg.backend, g->counters, &g->share));
    TRY(client_limits_new(&g->cfg.limits, g->counters, &g->limits));
    TRY(notes_new(&g->notes));
    TRY(notes_sync_open(g->cfg.backend, g->notes, &g->sync));
    if (g->cfg.lists.n > 0 || g->cfg.greylist_suspects) {
        TRY(dns_open(&g->cfg.dns, &g->dns, why));
    }
    if (g->cfg.lists.n > 0) {
        TRY(rounds_start(&g->rechecker, guard_recheck_round, g, RECHECK_PAUSE_MS));
    }
    return OK;
}

enum err guard_open(const struct guard_config *cfg, struct guard **out, struct buf *why)
{
    struct guard *g = mem_zalloc(sizeof(*g));
    if (g == NULL) {
        return ERR_NOMEM;
    }
    g->cfg = *cfg;
    pthread_mutex_init(&g->lock, NULL);
    enum err e = parts_open(g, why);
    if (e != OK) {
        guard_close(g);
        return e;
    }
    *out = g;
    return OK;
}

void guard_stop(struct guard *g)
{
    if (g != NULL && g->dns != NULL) {
        dns_stop(g->dns);
    }
}

void guard_close(struct guard *g)
{
    if (g == NULL) {
        return;
    }
    guard_stop(g);
    rounds_stop(&g->rechecker);
    dns_close(g->dns);
    notes_sync_close(g->sync);
    notes_free(g->notes);
    client_limits_free(g->limits);
    counters_share_close(g->share);
    counters_free(g->counters);
    pthread_mutex_destroy(&g->lock);
    mem_free(g);
}
