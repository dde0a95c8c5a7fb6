#include "frontend/filter/filter.h"

#include <stdio.h>
#include <sys/un.h>

#include "frontend/dns/endpoint.h"
#include "frontend/filter/breaker.h"
#include "frontend/filter/filter_kind.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define FILTERS_MAX 9
#define CALLS_MAX 512 /* at a time, of one filter: each holds a fiber */
#define CONNECT_MS 3000
#define ADDRESSES_MAX 4
#define RSPAMD_PORT 11333

struct kind {
    const char *name;
    enum err (*judge)(const struct filter_call *call, struct filter_outcome *out, struct buf *why);
    struct metric seconds;
    struct metric failures;
};

#define KIND_METRIC(TYPE, NAME, HELP, KIND)                                                                            \
    {                                                                                                                  \
        .type = (TYPE), .name = (NAME), .help = (HELP), .labels = "filter=\"" #KIND "\""                               \
    }
#define KIND(KIND)                                                                                                     \
    {                                                                                                                  \
#KIND, KIND##_judge,                                                                                           \
            KIND_METRIC(METRIC_TYPE_HISTOGRAM, "pillarbox_filter_seconds", "Time that a filter took for a message",    \
                        KIND),                                                                                         \
            KIND_METRIC(METRIC_TYPE_COUNTER, "pillarbox_filter_failures_total",                                        \
                        "Messages that a filter did not judge", KIND)                                                  \
    }

static struct kind milter_kind = KIND(milter);
static struct kind rspamd_kind = KIND(rspamd);

struct filter {
    struct kind *kind;
    struct filter_config cfg;
    const char *server; /* as it is written */
    const char *path;
    const char *host; /* NULL: `server` is the path of a socket */
    uint16_t port;
    struct breaker breaker;
    uint32_t calls; /* atomic */
};

struct filters {
    struct arena arena;
    struct dns *dns; /* the system's resolvers, since only they know the names of services */
    struct filter list[FILTERS_MAX];
    size_t n;
};

/* --- the list --- */

static enum err filter_add(struct filters *f, struct filter one, struct slice server, uint16_t default_port)
{
    struct endpoint at = {.port = 0};
    if (f->n == FILTERS_MAX) {
        return ERR_INVAL;
    }
    if (slice_istarts_with(server, "unix:/") && server.n < sizeof(((struct sockaddr_un *)NULL)->sun_path)) {
        server = slice_sub(server, strlen("unix:"), server.n);
    } else if (endpoint_parse(server, default_port, &at) == OK && at.port != 0) {
        one.host = arena_slice_str(&f->arena, at.host);
        one.port = at.port;
    } else {
        return ERR_INVAL;
    }
    one.server = arena_slice_str(&f->arena, server);
    if (one.server == NULL || one.path == NULL || (one.port != 0 && one.host == NULL)) {
        return ERR_NOMEM;
    }
    metric_register(&one.kind->seconds);
    metric_register(&one.kind->failures);
    f->list[f->n++] = one;
    return OK;
}

static enum err milters_add(struct filters *f, const struct filter_config *cfg, struct buf *why)
{
    for (struct slice rest = slice_str(cfg->servers); rest.n > 0;) {
        struct slice server = piece_take(&rest, ',');
        enum err e = filter_add(f, (struct filter){.kind = &milter_kind, .cfg = *cfg, .path = ""}, server, 0);
        if (e != OK) {
            return EXPLAIN(why, e, "milter.servers: '%.*s' is not host:port or unix:/PATH, or there are more than %d",
                           (int)server.n, (const char *)server.p, FILTERS_MAX - 1);
        }
    }
    return OK;
}

static enum err rspamd_add(struct filters *f, const struct filter_config *cfg, struct buf *why)
{
    struct slice url = slice_str(cfg->servers);
    enum err e = ERR_INVAL;
    if (url.n == 0) {
        return OK;
    }
    if (slice_istarts_with(url, "http://")) {
        url = slice_sub(url, strlen("http://"), url.n - (url.p[url.n - 1] == '/'));
        size_t slash = slice_find(url, '/');
        const char *path = arena_slice_str(&f->arena, slice_sub(url, slash, url.n));
        e = filter_add(f, (struct filter){.kind = &rspamd_kind, .cfg = *cfg, .path = path}, slice_sub(url, 0, slash),
                       RSPAMD_PORT);
    }
    if (e != OK) {
        return EXPLAIN(why, e, "rspamd.url: '%s' is not http://HOST:PORT", cfg->servers);
    }
    return OK;
}

static enum err filters_start(struct filters *f, const struct filters_config *cfg, struct buf *why)
{
    const struct dns_config of_system = {.servers = "", .timeout_ms = CONNECT_MS};
    TRY(milters_add(f, &cfg->milter, why));
    TRY(rspamd_add(f, &cfg->rspamd, why));
    if (f->n == 0) {
        return OK;
    }
    return dns_open(&of_system, &f->dns, why);
}

enum err filters_open(const struct filters_config *cfg, struct filters **out, struct buf *why)
{
    struct filters *f = mem_zalloc(sizeof(*f));
    if (f == NULL) {
        return ERR_NOMEM;
    }
    arena_init(&f->arena, 1024 * 1024);
    enum err e = filters_start(f, cfg, why);
    if (e != OK || f->n == 0) {
        filters_close(f);
        f = NULL;
    }
    *out = f;
    return e;
}

void filters_close(struct filters *f)
{
    if (f != NULL) {
        dns_close(f->dns);
        arena_fini(&f->arena);
        mem_free(f);
    }
}

/* --- one call --- */

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_system());
}

uint64_t filter_call_left_ms(const struct filter_call *call)
{
    uint64_t now = now_ms();
    return u64_max(call->until_ms, now + 1) - now;
}

static void call_fini(struct filter_call *call)
{
    dial_free(call->dial);
    call->dial = NULL;
}

static enum err connect_to(struct filter_call *call, const struct sockaddr_storage *to)
{
    call_fini(call);
    TRY(dial_new(&call->dial));
    return dial_connect(call->dial, to, NULL, u64_min(CONNECT_MS, filter_call_left_ms(call)));
}

static enum err addresses_find(struct filters *f, const struct filter *one, struct sockaddr_storage *out, size_t *out_n)
{
    struct ip ip;
    struct dns_answer answer;
    SCOPED_ARENA(arena, DNS_ANSWER_BYTES_MAX);
    *out_n = 1;
    if (one->host == NULL) {
        struct sockaddr_un *local = (struct sockaddr_un *)(void *)out;
        *local = (struct sockaddr_un){.sun_family = AF_UNIX};
        memcpy(local->sun_path, one->server, strlen(one->server));
        return OK;
    }
    if (ip_parse(slice_str(one->host), &ip) == OK) {
        out[0] = ip_socket_address(&ip, one->port);
        return OK;
    }
    TRY(dns_lookup(f->dns, one->host, DNS_HOST, &arena, &answer));
    *out_n = size_min(answer.n_records, ADDRESSES_MAX);
    for (size_t i = 0; i < *out_n; i++) {
        ip = ip_make(answer.records[i].data);
        out[i] = ip_socket_address(&ip, one->port);
    }
    return OK;
}

static enum err call_connect(struct filters *f, const struct filter *one, struct filter_call *call, struct buf *why)
{
    struct sockaddr_storage addresses[ADDRESSES_MAX] = {{0}};
    size_t n = 0;
    if (addresses_find(f, one, addresses, &n) != OK || n == 0) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "DNS has no address for it");
    }
    enum err e = ERR_CLOSED;
    for (size_t i = 0; i < n && (e == ERR_CLOSED || e == ERR_TIMEOUT); i++) {
        e = connect_to(call, &addresses[i]);
    }
    if (e != OK && call->dial != NULL) {
        return EXPLAIN(why, e, "%s", dial_failure(call->dial));
    }
    return e;
}

static enum err call_run(struct filters *f, const struct filter *one, const struct filter_mail *mail,
                         struct filter_outcome *out, struct buf *why)
{
    SCOPED(call_fini)
    struct filter_call call = {
        .mail = mail, .server = one->server, .path = one->path, .until_ms = now_ms() + one->cfg.timeout_ms};
    TRY(call_connect(f, one, &call, why));
    return one->kind->judge(&call, out, why);
}

static void note_result(struct filter *one, const struct filter_mail *mail, enum err e, struct slice why)
{
    if (e != OK) {
        log_warn("filter.failed", "a filter did not judge a message", LOG_STR("filter", one->kind->name),
                 LOG_STR("server", one->server), LOG_STR("id", mail->id), LOG_STR("ip", mail->ip),
                 LOG_SLICE("why", why), LOG_ERR(e));
    }
    enum breaker_change change = breaker_note(&one->breaker, e == OK, now_ms());
    if (change == BREAKER_OPENED) {
        log_error("filter.down", "a filter fails, and is asked only now and then until it answers",
                  LOG_STR("filter", one->kind->name), LOG_STR("server", one->server),
                  LOG_STR("mail", one->cfg.fail_open ? "accepted" : "deferred"));
    } else if (change == BREAKER_CLOSED) {
        log_info("filter.up", "a filter answers again", LOG_STR("filter", one->kind->name),
                 LOG_STR("server", one->server));
    }
}

static enum err filter_ask(struct filters *f, struct filter *one, const struct filter_mail *mail,
                           struct filter_outcome *out)
{
    enum err e = ERR_OVERLOAD;
    if (__atomic_add_fetch(&one->calls, 1, __ATOMIC_RELAXED) <= CALLS_MAX && breaker_admits(&one->breaker, now_ms())) {
        SCOPED_BUF(why, 1024);
        uint64_t begin_us = clock_perf_us();
        e = call_run(f, one, mail, out, &why);
        metric_observe_us(&one->kind->seconds, clock_perf_us() - begin_us);
        note_result(one, mail, e, buf_slice(&why));
    }
    (void)__atomic_sub_fetch(&one->calls, 1, __ATOMIC_RELAXED);
    return e;
}

static struct filter_outcome outcome_of_failure(const struct filter *one)
{
    metric_inc(&one->kind->failures);
    return (struct filter_outcome){.action = one->cfg.fail_open ? FILTER_ACCEPT : FILTER_DEFER,
                                   .by = one->kind->name,
                                   .code = 451,
                                   .enhanced = "4.7.1",
                                   .text = "mail cannot be checked now, try again later",
                                   .note = "no answer"};
}

void filters_judge(struct filters *f, const struct filter_mail *mail, struct filter_outcome *out)
{
    *out = (struct filter_outcome){.action = FILTER_ACCEPT, .by = ""};
    for (size_t i = 0; i < f->n && out->action < FILTER_DEFER; i++) {
        struct filter_outcome one = {.action = FILTER_ACCEPT, .by = f->list[i].kind->name};
        if (filter_ask(f, &f->list[i], mail, &one) != OK) {
            one = outcome_of_failure(&f->list[i]);
        }
        if (one.action >= out->action) {
            *out = one;
        }
    }
}
