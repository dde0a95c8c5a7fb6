#include "deploy/admin/api/api.h"

#include <unistd.h>

#include "deploy/admin/api/api_brand.h"
#include "deploy/admin/api/api_jobs.h"
#include "deploy/admin/api/api_openapi.h"
#include "deploy/admin/api/api_queue.h"
#include "deploy/admin/api/api_recovery.h"
#include "deploy/admin/api/api_resets.h"
#include "deploy/admin/verbs/context/result.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define REASON_BYTES_MAX 1024

static enum err openapi_show_run(struct verb *v)
{
    return verb_write(v, buf_slice(&api_call_of(v)->api->openapi));
}

static enum err routes_gather(struct api_routes *routes, struct buf *why)
{
    static const struct verb_def openapi = {.name = "openapi show",
                                            .help = "return this OpenAPI document",
                                            .run = openapi_show_run,
                                            .route = "GET /v1/openapi.json",
                                            .role = ROLE_ANYONE,
                                            .media_type = API_JSON_TYPE};
    static const struct verb_def *const own[] = {&api_job_verb, &openapi, NULL};
    TRY(api_routes_add(routes, verbs_table, why));
    TRY(api_routes_add(routes, api_brand_verbs, why));
    TRY(api_routes_add(routes, api_auth_verbs, why));
    TRY(api_routes_add(routes, api_recovery_verbs, why));
    return api_routes_add(routes, own, why);
}

enum err api_describe(struct buf *out, struct buf *why)
{
    struct api_routes routes = {.n = 0};
    TRY(routes_gather(&routes, why));
    return api_openapi_write(&routes, "", out);
}

static enum err api_init(struct api *a, struct buf *why)
{
    const struct config *c = a->cfg.config;
    SCOPED_BUF(reason, REASON_BYTES_MAX);
    if (networks_parse(c->api_trusted_proxies, &a->proxies, &reason) != OK) {
        return EXPLAIN(why, ERR_INVAL, "api.trusted_proxies: %.*s", (int)reason.len,
                       (const char *)buf_slice(&reason).p);
    }
    (void)gethostname(a->host, sizeof(a->host) - 1); /* stays empty */
    TRY(routes_gather(&a->routes, why));
    console_path(c->api_url, a->path);
    TRY(api_openapi_write(&a->routes, a->path, &a->openapi));
    TRY(api_auth_open(c, a->cfg.backend, &a->auth, why));
    TRY(api_clients_new(c->api_tenant_rate, c->api_stranger_rate, &a->clients));
    TRY(reply_cache_open(API_BRAND_CACHE_BYTES, &a->brands));
    TRY(api_queue_open("pb-api", (uint32_t)c->api_threads, &a->queue));
    TRY(api_resets_open(a, &a->resets));
    return api_jobs_open(u32_max((uint32_t)c->api_threads / 2, 2), a->cfg.backend, &a->jobs);
}

enum err api_open(const struct api_config *cfg, struct api **out, struct buf *why)
{
    struct api *a = mem_zalloc(sizeof(*a));
    TRY_ALLOC(a);
    a->cfg = *cfg;
    buf_init(&a->openapi, API_ANSWER_BYTES_MAX);
    enum err e = api_init(a, why);
    if (e != OK) {
        api_close(a);
        return e;
    }
    *out = a;
    return OK;
}

void api_close(struct api *a)
{
    if (a == NULL) {
        return;
    }
    api_queue_close(a->queue);
    api_resets_close(a->resets);
    api_jobs_close(a->jobs);
    api_clients_free(a->clients);
    reply_cache_close(a->brands);
    api_auth_close(a->auth);
    buf_fini(&a->openapi);
    mem_free(a);
}
