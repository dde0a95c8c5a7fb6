#include <poll.h>

#include "deploy/admin/api/api.h"
#include "deploy/admin/webhooks/sender.h"
#include "deploy/config/config_keys.h"
#include "deploy/config/files_limit.h"
#include "deploy/config/open_ports.h"
#include "deploy/program/certificates/certificates.h"
#include "deploy/program/certificates/cluster_certificates.h"
#include "deploy/program/roles/config_check.h"
#include "deploy/program/roles/listeners.h"
#include "deploy/program/roles/process_reporter.h"
#include "deploy/program/roles/roles.h"
#include "frontend/backend/gateway.h"
#include "frontend/backend/gateways.h"
#include "frontend/health/admin.h"
#include "proto/base/networks.h"
#include "frontend/net/server.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/base/version.h"

#define LISTENERS_MAX 16
#define TEXT_BYTES_MAX (16 * 1024 * 1024)
#define CALL_MS 5000
#define END_POLL_MS 10
#define FILES_RESERVED 256

/* Its components in the order of their start. */
struct api_role {
    const struct service *service;
    const struct config *config;
    struct arena texts;
    const char *storage; /* its urls */
    struct cluster_certificates cluster;
    struct certificates *certificates;
    struct gateways *gateways;
    struct backend *backend;
    struct api *api;
    struct admin_config admin;
    struct networks balancers;
    struct listener_config listeners[LISTENERS_MAX];
    struct server_place places[LISTENERS_MAX];
    size_t n_listeners;
    struct server *server;
    struct webhook_sender *webhooks;
    struct process_reporter reporter;
};

/* --- storage --- */

static bool storage_is_remote(const struct config *c)
{
    return strcmp(c->frontend_storage, FRONTEND_STORAGE_DEFAULT) != 0;
}

static enum err storage_connect(struct api_role *r, struct buf *why)
{
    const struct config *c = r->config;
    if (storage_is_remote(c)) {
        r->storage = c->frontend_storage;
        TRY(cluster_certificates_open(&r->cluster, c, false, why));
    } else if (c->storage_api_socket[0] != '\0') {
        r->storage = arena_printf(&r->texts, "ipc://%s", c->storage_api_socket);
    } else {
        r->storage = arena_printf(&r->texts, "ipc://%s/api.sock", c->data_dir);
    }
    TRY_ALLOC(r->storage);
    TRY(gateways_open(r->storage, r->cluster.to_nodes, &r->gateways, why));
    const struct backend_gateway_config cfg = {.shared = r->gateways, .timeout_ms = CALL_MS};
    return backend_open_gateway(&cfg, &r->backend, why);
}

static enum err api_role_server_config(const void *user, struct config *out, struct buf *why)
{
    const struct api_role *r = user;
    if (storage_is_remote(r->config)) {
        return config_copy(out, r->config);
    }
    return server_config_load(r->service->options, r->config->data_dir, out, why);
}

static bool api_role_ready_without_majority(void *user)
{
    const struct api_role *r = user;
    return gateways_answer(r->gateways) && (r->certificates == NULL || certificates_ready(r->certificates));
}

static bool api_role_ready(void *user)
{
    const struct api_role *r = user;
    return backend_ready(r->backend) && api_role_ready_without_majority(user);
}

static bool api_role_ready_why(void *user, struct buf *why)
{
    const struct api_role *r = user;
    if (!backend_ready(r->backend)) {
        (void)!buf_printf(why, "no storage node at %s both answers and knows a Raft leader\n",
                          r->storage); /* a courtesy */
    }
    return api_role_ready(user);
}

/* --- listeners --- */

static bool address_needs_tls(const struct config *c, const char *address)
{
    return strcmp(c->api_plain, "false") == 0 || (strcmp(c->api_plain, "auto") == 0 && !open_ports_loopback(address));
}

static enum err api_listeners_add(struct api_role *r, const char *key, const char *list, struct listener_config kind,
                                  struct buf *why)
{
    for (struct slice rest = slice_str(list); rest.n > 0;) {
        struct listener_config l = kind;
        l.address = arena_slice_str(&r->texts, piece_take(&rest, ','));
        if (l.address == NULL || r->n_listeners == LISTENERS_MAX) {
            return EXPLAIN(why, ERR_LIMIT, "%s: too many addresses: the API can listen on at most %d", key,
                           LISTENERS_MAX);
        }
        if (!l.operators && address_needs_tls(r->config, l.address)) {
            l.tls = certificates_tls(r->certificates);
            l.implicit_tls = true;
            l.refusal = NULL;
        }
        if (l.implicit_tls && l.tls == NULL) {
            return EXPLAIN(why, ERR_INVAL,
                           "%s: %s needs a certificate (tls.certificate, or ACME); behind a proxy that terminates TLS, "
                           "set `api.plain: true` instead",
                           key, l.address);
        }
        r->places[r->n_listeners] = (struct server_place){key, l.address};
        r->listeners[r->n_listeners++] = l;
    }
    return OK;
}

static enum err api_listeners_make(struct api_role *r, struct buf *why)
{
    const struct config *c = r->config;
    const struct listener_config admin = {.proto = &admin_server.proto, .user = &r->admin, .operators = true};
    struct listener_config kind = {
        .proto = &api_server.proto, .user = r->api, .refusal = HTTP_SERVER_REFUSAL, .displaces = true};
    TRY(api_listeners_add(r, "api.listen", c->api_listen, kind, why));
    kind.proxied = true;
    TRY(api_listeners_add(r, "api.proxy_listen", c->api_proxy_listen, kind, why));
    TRY(api_listeners_add(r, "api.admin_listen", c->api_admin_listen, admin, why));
    TRY(listeners_balancers(c, &r->balancers, why));
    if (c->api_proxy_listen[0] != '\0' && r->balancers.n == 0) {
        return EXPLAIN(why, ERR_INVAL,
                       "api.proxy_listen needs proxy.networks to be set to the addresses of the load balancers");
    }
    return server_places_check(r->places, r->n_listeners, why);
}

/* One loop, so that a flood takes one processor at most. Behind a proxy all clients have one address. */
static enum err api_server_start(struct api_role *r, struct buf *why)
{
    const struct config *c = r->config;
    const unsigned connections = (unsigned)server_config_within_files("api.connections_max", c->api_connections_max,
                                                                      files_limit_raise() - FILES_RESERVED);
    struct server_config sc = {.threads = 1,
                               .connections_max = connections,
                               .connections_per_ip_max = connections / 4 + 1,
                               .fibers_max = 2 * connections + LISTENERS_MAX,
                               .handshake_ms = c->handshake_ms,
                               .write_stall_ms = c->write_stall_ms,
                               .out_bytes_high = c->out_bytes_high,
                               .proxy_ms = c->proxy_timeout_ms,
                               .is_balancer = listeners_is_balancer,
                               .balancers = &r->balancers};
    if (c->api_trusted_proxies[0] != '\0') {
        sc.connections_per_ip_max = connections;
    }
    TRY(listeners_io_backend(c, &sc.backend, why));
    TRY(api_listeners_make(r, why));
    return server_start(&sc, r->listeners, r->n_listeners, &r->server, why);
}

/* --- life --- */

/* A server whose listeners are all plain may share a file that names keys which it cannot read. */
static enum err api_certificates_open(struct api_role *r, struct buf *why)
{
    const struct config *c = r->config;
    size_t n;
    const bool beyond = open_ports_find(c->api_listen, &n) != NULL || open_ports_find(c->api_proxy_listen, &n) != NULL;
    if (strcmp(c->api_plain, "true") == 0 || (strcmp(c->api_plain, "auto") == 0 && !beyond)) {
        return OK;
    }
    TRY(certificates_open(c, &r->certificates, why));
    return certificates_acme_follow(r->certificates, c, r->backend, why);
}

static enum err api_role_start(struct api_role *r, struct buf *why)
{
    const struct config *c = r->config;
    if (c->api_listen[0] == '\0' && c->api_proxy_listen[0] == '\0') {
        return EXPLAIN(why, ERR_INVAL, "api.listen is empty; set it, e.g. to 127.0.0.1:2088");
    }
    TRY(storage_connect(r, why));
    TRY(api_certificates_open(r, why));
    const struct api_config cfg = {.config = c,
                                   .gateways = r->gateways,
                                   .backend = r->backend,
                                   .server_config = api_role_server_config,
                                   .server_is_remote = storage_is_remote(c),
                                   .ready = api_role_ready,
                                   .ready_without_majority = api_role_ready_without_majority,
                                   .user = r};
    TRY(api_open(&cfg, &r->api, why));
    r->admin = (struct admin_config){
        .ready = api_role_ready_why, .ready_without_majority = api_role_ready_without_majority, .user = r};
    TRY(api_server_start(r, why));
    TRY(webhook_sender_open(c, r->gateways, &r->webhooks, why));
    r->reporter = (struct process_reporter){.role = PB__PROCESS__ROLE__API,
                                            .listen = r->listeners[0].address,
                                            .backend = r->backend,
                                            .gateways = r->gateways,
                                            .ready = api_role_ready,
                                            .user = r};
    return process_reporter_start(&r->reporter);
}

/* Verbs that outlast the drain fail at their next call to storage. A connection lasts until its verb has ended. */
static void api_role_stop(struct api_role *r)
{
    process_reporter_end(&r->reporter);
    webhook_sender_end(r->webhooks);
    if (r->server != NULL) {
        server_drain(r->server, r->config->drain_ms);
    }
    if (r->gateways != NULL) {
        gateways_cancel(r->gateways);
    }
    while (r->server != NULL && server_connections(r->server) > 0) {
        (void)poll(NULL, 0, END_POLL_MS);
    }
    process_reporter_stop(&r->reporter);
    webhook_sender_close(r->webhooks);
    api_close(r->api);
    server_stop(r->server);
    certificates_close(r->certificates);
    if (r->backend != NULL) {
        backend_close(r->backend);
    }
    gateways_close(r->gateways);
    cluster_certificates_close(&r->cluster);
    arena_fini(&r->texts);
}

static enum err api_role_reload(void *user, const struct config *c, struct buf *why)
{
    const struct api_role *r = user;
    if (r->certificates == NULL) {
        return OK;
    }
    return certificates_reload(r->certificates, c, why);
}

int role_api(struct service *s)
{
    struct api_role r = {.service = s, .config = s->config};
    SCOPED_BUF(why, 4096);
    arena_init(&r.texts, TEXT_BYTES_MAX);
    enum err e = api_role_start(&r, &why);
    if (e != OK) {
        api_role_stop(&r);
        service_failed(s->config, PORTS_API, &why, e);
        log_error("api.start", "the API could not start", LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
        return 1;
    }
    log_info("api.ready", "the API is ready", LOG_STR("listen", s->config->api_listen), LOG_STR("storage", r.storage),
             LOG_STR("version", PB_VERSION));
    s->user = &r;
    s->ready = api_role_ready;
    s->certificates_reload = api_role_reload;
    s->config_check = config_check_frontend;
    service_run(s);
    log_info("api.stop", "draining");
    api_role_stop(&r);
    log_info("api.stopped", "stopped");
    return 0;
}
