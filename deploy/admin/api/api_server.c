/* A request's way on its fiber: the route, the rate, who sends it, the verb, and the answer. */
#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/api/api_brand.h"
#include "deploy/admin/api/api_console.h"
#include "deploy/admin/api/api_jobs.h"
#include "deploy/admin/api/api_queue.h"
#include "frontend/backend/gateways.h"
#include "frontend/health/admin.h"
#include "frontend/http/http_field.h"
#include "frontend/net/fiber.h"
#include "frontend/net/net_metrics.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define BODY_BYTES_MAX (2 * 1024 * 1024)
#define IDLE_MS 75000        /* longer than proxies keep a connection, which is mostly a minute */
#define REFUSAL_PAUSE_MS 250 /* a client that ignores Retry-After still costs little */
#define ALLOW_BYTES_MAX 64
#define FORWARDED_LOGGED_BYTES_MAX 100

#define REQUESTS(var, class)                                                                                           \
    METRIC_COUNTER_L(var, "pillarbox_api_requests_total",                                                              \
                     "Number of responses to API requests under /v1, by HTTP status.", "status=\"" class "\"")
REQUESTS(metric_good, "2xx");
REQUESTS(metric_wrong, "4xx");
REQUESTS(metric_unauthorized, "401");
REQUESTS(metric_limited, "429");
REQUESTS(metric_failed, "5xx");
METRIC_HISTOGRAM(metric_seconds, "pillarbox_api_seconds",
                 "Time from receiving a complete API request to its response.");

struct visit {
    struct api *api;
    struct http_exchange *x;
    const struct api_route *route;
    struct network_address address;
    uint64_t began_us;
    struct api_client client;
    struct api_call *call;
    struct api_answer answer;

    /* While a thread works for it. */
    struct api_work work;
    struct loop *loop;
    struct loop_task task;
    struct fiber *fiber; /* NULL: the thread is done */
};

static void forwarded_unreadable_log(struct conn *conn, const struct network_address *proxy, struct slice text)
{
    static uint64_t logged_ms;
    char ip[INET6_ADDRSTRLEN];
    if (net_log_due(&logged_ms, loop_mono_ms(conn_loop(conn)))) {
        log_warn("api.forwarded_for",
                 "X-Forwarded-For contains no valid client address, so the proxy is treated as the client",
                 LOG_STR("proxy", network_address_text(proxy, ip)),
                 LOG_SLICE("value", slice_sub(text, 0, FORWARDED_LOGGED_BYTES_MAX)));
    }
}

/* Each proxy appends the address that it has seen. So the client is the last one that is no proxy of ours, and what
 * stands before that is the client's own text. */
static struct network_address client_address_of(const struct api *a, const struct http_exchange *x)
{
    const struct network_address peer = network_address_of(conn_peer_addr(x->conn));
    struct network_address client = peer;
    struct network_address named;
    struct slice fields = x->request.fields;
    struct slice list;
    struct slice unreadable = {.p = NULL};
    for (size_t i = 0; networks_have(&a->proxies, &peer) && http_field_next(&fields, "X-Forwarded-For", &list);) {
        for (; list.n > 0; i++) {
            const struct slice text = piece_take(&list, ',');
            if (network_address_parse_forwarded(text, &named) != OK) {
                client = peer;
                unreadable = text;
            } else if (i == 0 || !networks_have(&a->proxies, &named)) {
                client = named;
                unreadable.p = NULL;
            }
        }
    }
    if (unreadable.p != NULL) {
        forwarded_unreadable_log(x->conn, &peer, unreadable);
    }
    return client;
}

static void visit_init(struct visit *t, struct http_exchange *x)
{
    t->api = conn_user(x->conn);
    t->x = x;
    t->loop = conn_loop(x->conn);
    t->address = client_address_of(t->api, x);
    t->began_us = clock_perf_us();
    t->route = api_routes_find(&t->api->routes, x->request.method, x->request.path);
    api_answer_init(&t->answer);
}

static void visit_fini(struct visit *t)
{
    api_call_drop(&t->call);
    api_answer_fini(&t->answer);
}

/* --- work on a thread --- */

static void visit_wake(struct loop *loop, struct loop_task *task)
{
    struct visit *t = LIST_ENTRY(task, struct visit, task);
    struct fiber *waiting = t->fiber;
    (void)loop;
    t->fiber = NULL;
    fiber_wake(waiting);
}

static void identify_work(struct api_work *w)
{
    struct visit *t = LIST_ENTRY(w, struct visit, work);
    api_call_identify(t->call, &t->x->request);
    loop_post(t->loop, &t->task);
}

static void verb_work(struct api_work *w)
{
    struct visit *t = LIST_ENTRY(w, struct visit, work);
    api_call_run(t->call);
    loop_post(t->loop, &t->task);
}

static enum err work_await(struct visit *t, void (*run)(struct api_work *w), uint64_t bytes)
{
    t->work = (struct api_work){
        .client = t->client.key, .stranger = t->client.role == ROLE_ANYONE, .bytes = bytes, .run = run};
    t->task.fn = visit_wake;
    t->fiber = fiber_self();
    TRY(api_queue_add(t->api->queue, &t->work));
    while (t->fiber != NULL) {
        fiber_park();
    }
    return OK;
}

/* --- who sends it --- */

static uint64_t credentials_of(const struct http_request *r)
{
    return api_credentials_key(http_request_field(r, "Authorization"), http_request_field(r, "Cookie"));
}

/* An address is counted only for requests that turn out to have no valid token. */
static enum err rate_take(struct visit *t)
{
    if (!api_clients_allow(t->api->clients, t->client, loop_mono_ms(t->loop))) {
        return ERR_THROTTLED;
    }
    if (t->client.role != ROLE_ANYONE) {
        api_clients_count(t->api->clients, t->client, loop_mono_ms(t->loop));
    }
    return OK;
}

static enum err stranger_admit(struct visit *t, uint64_t credentials)
{
    const enum err e = t->call->identified;
    if (e != OK && e != ERR_AUTH && e != ERR_PERM) {
        return e;
    }
    t->client = api_client_of_address(&t->address);
    api_clients_remember(t->api->clients, credentials, t->client);
    api_clients_count(t->api->clients, t->client, loop_mono_ms(t->loop));
    if (t->route->def->role == ROLE_ANYONE) {
        return OK;
    }
    if (e == ERR_PERM) {
        api_answer_fail(&t->answer, API_FORBIDDEN,
                        PHRASE("request.console_header",
                               "a request that makes a change and is authenticated by cookie requires the header "
                               "field " API_AUTH_CONSOLE_FIELD));
        return ERR_PERM;
    }
    api_answer_fail(&t->answer, t->call->identity.refusal, NULL);
    return ERR_AUTH;
}

static bool outage_refuses(const struct visit *t)
{
    const struct gateways *g = t->api->cfg.gateways;
    return gateways_outage_ms(g) > API_ELECTION_MS &&
           !((t->route->def->traits & VERB_WITHOUT_MAJORITY) != 0 && gateways_answer(g));
}

static enum err visit_identify(struct visit *t)
{
    const uint64_t credentials = credentials_of(&t->x->request);
    t->client = api_client_of_address(&t->address);
    const bool known = api_clients_recall(t->api->clients, credentials, &t->client);
    TRY(rate_take(t));
    if (outage_refuses(t)) {
        return ERR_UNAVAILABLE;
    }
    TRY(api_call_new(t->api, t->route, &t->x->request, &t->address, &t->call));
    TRY(work_await(t, identify_work, 0));
    if (t->call->identified != OK) {
        return stranger_admit(t, credentials);
    }
    t->client = api_client_of_principal(&t->call->identity.principal);
    api_clients_remember(t->api->clients, credentials, t->client);
    if (known) {
        return OK;
    }
    return rate_take(t);
}

/* --- the answer --- */

static struct metric *metric_of_status(unsigned status)
{
    if (status == 401) {
        return &metric_unauthorized;
    }
    if (status == 429) {
        return &metric_limited;
    }
    struct metric *classes[] = {&metric_good, &metric_wrong, &metric_failed};
    return classes[(status >= 400) + (status >= 500)];
}

/* The log has the verb and not the path, into which a client may have put anything. */
static void visit_note(const struct visit *t)
{
    char address[INET6_ADDRSTRLEN];
    const char *verb = t->route != NULL ? t->route->def->name : "";
    const uint64_t took_us = clock_perf_us() - t->began_us;
    metric_inc(metric_of_status(t->answer.status));
    metric_observe_us(&metric_seconds, took_us);
    network_address_text(&t->address, address);
    if (t->answer.status == 401) {
        log_info("api.unauthorized", "a request has no valid token or password", LOG_STR("ip", address),
                 LOG_STR("verb", verb));
    }
    log_debug("api.request", "a request was answered", LOG_STR("ip", address), LOG_STR("verb", verb),
              LOG_U64("status", t->answer.status), LOG_U64("us", took_us));
}

static enum err answer_fields_add(struct visit *t)
{
    const struct api_answer *a = &t->answer;
    if (a->etag[0] != '\0') {
        TRY(http_answer_field(t->x, "ETag", a->etag));
    }
    if (a->status == 204 && a->queued > 0) {
        char number[24];
        snprintf(number, sizeof(number), "%" PRIu64, a->queued);
        TRY(http_answer_field(t->x, "X-Pillarbox-Queued-Recipients", number));
    }
    if (a->status == 204 && a->tokens[0] != '\0') {
        TRY(http_answer_field(t->x, "X-Pillarbox-Affected-Tokens", a->tokens));
    }
    if (a->status == 401) {
        TRY(http_answer_field(t->x, "WWW-Authenticate", "Bearer"));
    }
    if (a->status == 202 || a->status == 429 || a->status == 503) {
        TRY(http_answer_field(t->x, "Retry-After", "1"));
    }
    if (t->call != NULL && t->call->identity.set_cookie[0] != '\0') {
        TRY(http_answer_field(t->x, "Set-Cookie", t->call->identity.set_cookie));
    }
    /* A document may be a user's own text. */
    return http_answer_field(t->x, "Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'");
}

/* e: what has kept the verb from running. */
static enum err visit_answer(struct visit *t, enum err e)
{
    if (e != OK && t->answer.status < 400) {
        api_answer_problem(&t->answer, api_problem_of_error(e));
    }
    visit_note(t);
    if (e == ERR_THROTTLED) {
        conn_pause(t->x->conn, REFUSAL_PAUSE_MS);
    }
    TRY(answer_fields_add(t));
    e = http_respond(t->x, t->answer.status, t->answer.type, buf_slice(&t->answer.body));
    api_clients_upload_end(t->api->clients, conn_id(t->x->conn)); /* its body has been in memory until now */
    return e;
}

/* --- requests --- */

static enum err no_route_fail(struct visit *t)
{
    SCOPED_BUF(allow, ALLOW_BYTES_MAX);
    TRY(api_routes_allow(&t->api->routes, t->x->request.path, &allow));
    if (allow.len == 0) {
        api_answer_fail(&t->answer, API_NO_ROUTE, NULL);
        return OK;
    }
    TRY(buf_append_u8(&allow, '\0'));
    api_answer_fail(&t->answer, API_METHOD, NULL);
    return http_answer_field(t->x, "Allow", (const char *)buf_slice(&allow).p);
}

static enum err visit_job(struct visit *t)
{
    char id[API_JOB_ID_BYTES];
    char location[CONSOLE_PATH_BYTES + sizeof(API_JOBS_PATH) + API_JOB_ID_BYTES];
    TRY(api_jobs_run(t->api->jobs, &t->call, &t->answer, id));
    if (t->answer.status != 202) {
        return OK;
    }
    snprintf(location, sizeof(location), "%s" API_JOBS_PATH "%s", t->api->path, id);
    return http_answer_field(t->x, "Location", location);
}

static enum err visit_verb(struct visit *t)
{
    TRY(work_await(t, verb_work, t->call->work_bytes));
    t->answer = t->call->answer;
    api_answer_init(&t->call->answer);
    return OK;
}

static enum err visit_run(struct visit *t)
{
    if (t->route == NULL) {
        return no_route_fail(t);
    }
    TRY(visit_identify(t));
    if (t->call->work_bytes > API_QUEUE_WORK_BYTES_MAX) {
        api_answer_fail(
            &t->answer, API_TOO_LARGE,
            PHRASE("request.many_values", "the body has too many values: parsing it would take over 64 MiB"));
        return ERR_LIMIT;
    }
    if ((t->route->def->traits & VERB_LONG) != 0) {
        return visit_job(t);
    }
    return visit_verb(t);
}

/* Looking up a cookie would wait long during an outage. */
static enum err visit_run_as_stranger(struct visit *t)
{
    t->client = api_client_of_address(&t->address);
    TRY(rate_take(t));
    api_clients_count(t->api->clients, t->client, loop_mono_ms(t->loop));
    if (outage_refuses(t)) {
        return ERR_UNAVAILABLE;
    }
    TRY(api_call_new(t->api, t->route, &t->x->request, &t->address, &t->call));
    return visit_verb(t);
}

static enum err visit_run_cached(struct visit *t)
{
    enum err e = OK;
    if (!api_brand_recall(t->api->brands, &t->x->request, &t->answer)) {
        e = visit_run_as_stranger(t);
        if (e != OK && t->answer.status < 400) {
            api_answer_problem(&t->answer, api_problem_of_error(e));
        }
        api_brand_keep(t->api->brands, &t->x->request, &t->answer);
    }
    if (t->answer.status != 200) {
        return e;
    }
    return api_brand_finish(t->x, &t->answer);
}

static bool is_below_v1(struct slice path)
{
    return slice_eq_str(path, "/v1") || slice_eq_str(slice_sub(path, 0, 4), "/v1/");
}

/* A proxy may take the path of api.url off a request, or leave it on. */
static void own_path_drop(struct http_exchange *x)
{
    const struct api *a = conn_user(x->conn);
    const struct slice path = x->request.path;
    const size_t n = strlen(a->path);
    if (!is_below_v1(path) && slice_eq_str(slice_sub(path, 0, n), a->path) && (path.n == n || path.p[n] == '/')) {
        x->request.path = slice_sub(path, n, path.n);
    }
}

static enum err outside_serve(struct http_exchange *x)
{
    const struct api *a = conn_user(x->conn);
    if (slice_eq_str(x->request.path, "/healthz")) {
        return http_respond_text(x, 200, "ok\n");
    }
    if (!slice_eq_str(x->request.path, "/readyz")) {
        return api_console_serve(x, a->path);
    }
    bool (*ready)(void *user) = admin_excludes_majority(x) ? a->cfg.ready_without_majority : a->cfg.ready;
    if (conn_draining(x->conn) || !ready(a->cfg.user)) {
        return http_respond_text(x, 503, "not ready\n");
    }
    return http_respond_text(x, 200, "ready\n");
}

static enum err api_serve(struct http_exchange *x)
{
    SCOPED(visit_fini) struct visit t = {0};
    own_path_drop(x);
    if (!is_below_v1(x->request.path)) {
        return outside_serve(x);
    }
    visit_init(&t, x);
    if (api_brand_is_public(t.route)) {
        return visit_answer(&t, visit_run_cached(&t));
    }
    return visit_answer(&t, visit_run(&t));
}

/* Large bodies share a budget of memory, which neither strangers nor one tenant may use up. */
static enum err upload_admit(struct visit *t)
{
    if (t->route == NULL) {
        TRY(no_route_fail(t));
        return ERR_NOTFOUND;
    }
    if (t->route->def->role == ROLE_ANYONE) {
        api_answer_fail(&t->answer, API_TOO_LARGE,
                        PHRASE("request.length", "this route requires a Content-Length of at most 16384 bytes"));
        return ERR_LIMIT;
    }
    if (!api_clients_recall(t->api->clients, credentials_of(&t->x->request), &t->client)) {
        TRY(visit_identify(t));
    }
    return api_clients_upload_begin(t->api->clients, t->client, conn_id(t->x->conn), loop_mono_ms(t->loop));
}

static enum err api_admit(struct http_exchange *x)
{
    SCOPED(visit_fini) struct visit t = {0};
    uint64_t bytes;
    if (slice_u64(http_request_field(&x->request, "Content-Length"), &bytes) == OK && bytes <= HTTP_HEAD_BYTES_MAX) {
        return OK;
    }
    own_path_drop(x);
    visit_init(&t, x);
    enum err e = upload_admit(&t);
    if (e != OK) {
        return visit_answer(&t, e);
    }
    return OK;
}

static enum err api_refuse(struct http_exchange *x, unsigned status, const char *why)
{
    SCOPED(visit_fini) struct visit t = {0};
    struct phrase_buf said;
    struct api_problem p = api_problem_of(API_MALFORMED);
    if (status == 413 || status == 414 || status == 431) {
        p = api_problem_of(API_TOO_LARGE);
    } else if (status == 500) {
        p = api_problem_of(API_INTERNAL);
    } else if (status == 503) {
        p = api_problem_of(API_UNAVAILABLE);
    }
    visit_init(&t, x);
    api_answer_problem(&t.answer,
                       (struct api_problem){status, p.code, phrase_of_text(&said, "http.refused", slice_str(why))});
    return visit_answer(&t, OK);
}

const struct http_server api_server = {
    .proto = HTTP_SERVER_PROTO("api"),
    .serve = api_serve,
    .admit = api_admit,
    .refuse = api_refuse,
    .body_bytes_max = BODY_BYTES_MAX,
    .idle_ms = IDLE_MS,
};
