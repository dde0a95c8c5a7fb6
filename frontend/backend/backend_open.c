/* Opens and closes a backend, with all its parts. */
#include "frontend/backend/backend_internal.h"
#include "frontend/backend/gateways.h"
#include "frontend/backend/reply_cache.h"
#include "proto/base/mem.h"
#include "proto/rpc/transport/socket.h"

#define CACHE_BYTES_MAX (16 * 1024 * 1024)
#define PROGRAMS_BYTES_MAX (64 * 1024 * 1024)
#define TIMEOUT_DEFAULT_MS 30000
#define INFLIGHT_DEFAULT 4096
#define UPLOAD_DEFAULT_BYTES (64u * 1024 * 1024)

static enum err nodes_start(struct backend *b, struct buf *why)
{
    struct nodes_config cfg = {.seeds = b->cfg.rpc_urls,
                               .events_url = b->cfg.pub_url,
                               .inflight_max = b->cfg.inflight_max == 0 ? INFLIGHT_DEFAULT : b->cfg.inflight_max,
                               .ops = &watch_ops,
                               .user = b->watches,
                               .tls = b->cfg.tls};
    return nodes_open(&cfg, &b->nodes, why);
}

static enum err backend_caches_open(struct backend *b)
{
    (void)pthread_mutex_init(&b->directory.lock, NULL);
    TRY(reply_cache_open(CACHE_BYTES_MAX, &b->resolved));
    TRY(reply_cache_open(CACHE_BYTES_MAX, &b->settings));
    TRY(reply_cache_open(CACHE_BYTES_MAX, &b->owners));
    return reply_cache_open(PROGRAMS_BYTES_MAX, &b->programs);
}

static enum err backend_start(struct backend *b, struct buf *why)
{
    upload_metrics_register();
    TRY(backend_caches_open(b));
    TRY(watch_registry_open(b, &b->watches));
    TRY(session_registry_open(b, &b->sessions));
    TRY(nodes_start(b, why));
    TRY(watch_registry_start(b->watches));
    return session_registry_start(b->sessions);
}

enum err backend_open(const struct backend_config *cfg, struct backend **out, struct buf *why)
{
    struct backend *b = mem_zalloc(sizeof(*b));
    TRY_ALLOC(b);
    b->cfg = *cfg;
    b->is_in_process = rpc_url_is_inproc(cfg->rpc_urls);
    if (cfg->timeout_ms == 0) {
        b->cfg.timeout_ms = TIMEOUT_DEFAULT_MS;
    }
    if (cfg->upload_bytes_max == 0) {
        b->cfg.upload_bytes_max = UPLOAD_DEFAULT_BYTES;
    }
    enum err e = backend_start(b, why);
    if (e != OK) {
        backend_close(b);
        return e;
    }
    *out = b;
    return OK;
}

static enum err gateway_start(struct backend *b, const struct backend_gateway_config *cfg, struct buf *why)
{
    b->cfg.timeout_ms = cfg->timeout_ms;
    b->gateway.hooks = cfg->hooks;
    b->gateway.caller = cfg->caller;
    b->gateway.link.shared = cfg->shared;
    TRY(backend_caches_open(b));
    if (cfg->shared != NULL) {
        b->gateway.clock_ahead_ms = gateways_clock_ahead_ms(cfg->shared);
        return OK;
    }
    return gateway_link_open(&b->gateway.link, cfg->url, cfg->tls, why);
}

enum err backend_open_gateway(const struct backend_gateway_config *cfg, struct backend **out, struct buf *why)
{
    struct backend *b = mem_zalloc(sizeof(*b));
    TRY_ALLOC(b);
    enum err e = gateway_start(b, cfg, why);
    if (e != OK) {
        backend_close(b);
        return e;
    }
    *out = b;
    return OK;
}

void backend_close(struct backend *b)
{
    if (b->sessions != NULL) {
        session_registry_stop(b->sessions);
        session_registry_close(b->sessions);
    }
    if (b->watches != NULL) {
        watch_registry_stop(b->watches);
    }
    if (b->nodes != NULL) {
        nodes_close(b->nodes);
    }
    if (b->watches != NULL) {
        watch_registry_close(b->watches);
    }
    gateway_link_close(&b->gateway.link);
    reply_cache_close(b->resolved);
    reply_cache_close(b->settings);
    reply_cache_close(b->owners);
    reply_cache_close(b->programs);
    (void)pthread_mutex_destroy(&b->directory.lock);
    mem_free(b);
}
