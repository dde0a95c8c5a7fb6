#include "frontend/filter/filter.h"

#include "frontend/dns/reverse.h"
#include "frontend/filter/breaker.h"
#include "frontend/filter/filter_server.h"
#include "frontend/filter/rspamd.h"
#include "frontend/net/client_files.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/base/outage.h"
#include "proto/base/hash.h"

#define MILTERS_MAX 8
#define CALLS_MAX 512 /* at a time, of one filter: each holds a fiber */
#define RSPAMD_PORT 11333

struct kind {
    const char *name;
    enum err (*scan)(const struct filter_call *call, struct filter_outcome *out, struct buf *why);
    struct metric seconds;
    struct metric failures;
};

#define KIND_METRIC(TYPE, NAME, HELP, KIND)                                                                            \
    {                                                                                                                  \
        .type = (TYPE), .name = (NAME), .help = (HELP), .labels = "filter=\"" #KIND "\""                               \
    }
#define KIND(KIND)                                                                                                     \
    {                                                                                                                  \
#KIND, KIND##_scan,                                                                                            \
            KIND_METRIC(METRIC_TYPE_HISTOGRAM, "pillarbox_filter_seconds",                                             \
                        "Time that a content filter took to check a message.", KIND),                                  \
            KIND_METRIC(                                                                                               \
                METRIC_TYPE_COUNTER, "pillarbox_filter_failures_total",                                                \
                "Number of messages without a filter verdict, including those skipped while the filter was down.",     \
                KIND)                                                                                                  \
    }

static struct kind milter_kind = KIND(milter);
static struct kind rspamd_kind = KIND(rspamd);
METRIC_LIST(milter_kind.seconds);
METRIC_LIST(milter_kind.failures);
METRIC_LIST(rspamd_kind.seconds);
METRIC_LIST(rspamd_kind.failures);

struct filter {
    struct kind *kind;
    struct filter_config cfg;
    struct filter_server server;
    struct breaker breaker;
    uint32_t calls; /* atomic */
};

struct filters {
    struct arena arena;
    struct dns *servers_dns;
    struct dns *clients_dns;
    struct filter list[MILTERS_MAX + 1];
    size_t n;
};

/* The filter that has failed last, indexed by fail_open. All lists of filters share one outage, and only a verdict of
 * this filter ends it. The pointers are atomic, and are only compared. */
static const struct filter *last_failed[2];

/* --- the list --- */

static void filter_add(struct filters *f, struct kind *kind, const struct filter_config *cfg,
                       const struct filter_server *server)
{
    metric_register(&kind->seconds);
    metric_register(&kind->failures);
    f->list[f->n++] = (struct filter){.kind = kind, .cfg = *cfg, .server = *server};
}

static enum err milters_add(struct filters *f, const struct filter_config *cfg, struct buf *why)
{
    for (struct slice rest = slice_str(cfg->servers); rest.n > 0;) {
        struct slice text = piece_take(&rest, ',');
        struct filter_server server;
        enum err e = f->n < MILTERS_MAX ? filter_server_parse(text, &f->arena, &server) : ERR_INVAL;
        if (e != OK) {
            return EXPLAIN(why, e, "%s: '%.*s' is not host:port or unix:/PATH, or the list has more than %d servers",
                           cfg->key, (int)text.n, (const char *)text.p, MILTERS_MAX);
        }
        filter_add(f, &milter_kind, cfg, &server);
    }
    return OK;
}

static enum err rspamd_add(struct filters *f, const struct filter_config *cfg, struct buf *why)
{
    struct filter_server server;
    if (cfg->servers[0] == '\0') {
        return OK;
    }
    enum err e = filter_server_parse_url(slice_str(cfg->servers), RSPAMD_PORT, &f->arena, &server);
    if (e != OK) { /* not quoted: it may have a password */
        return EXPLAIN(why, e, "%s must have the form http://HOST:PORT", cfg->key);
    }
    filter_add(f, &rspamd_kind, cfg, &server);
    return OK;
}

static enum err filters_start(struct filters *f, const struct filters_config *cfg, struct buf *why)
{
    f->clients_dns = cfg->dns;
    TRY(milters_add(f, &cfg->milter, why));
    TRY(rspamd_add(f, &cfg->rspamd, why));
    if (f->n == 0) {
        return OK;
    }
    return filter_server_dns_open(&f->servers_dns, why);
}

enum err filters_open(const struct filters_config *cfg, struct filters **out, struct buf *why)
{
    struct filters *f = mem_zalloc(sizeof(*f));
    TRY_ALLOC(f);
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
        dns_close(f->servers_dns);
        arena_fini(&f->arena);
        mem_free(f);
    }
}

/* --- one call --- */

static void breaker_log(struct filter *one, bool succeeded)
{
    enum breaker_change change = breaker_record(&one->breaker, succeeded, clock_mono_ms(clock_system()));
    if (change == BREAKER_OPENED) {
        log_error("filter.down", "a content filter keeps failing; it is only probed occasionally until it responds",
                  LOG_STR("filter", one->kind->name), LOG_STR("server", one->server.name),
                  LOG_STR("mail", one->cfg.fail_open ? "accepted" : "deferred"));
    } else if (change == BREAKER_CLOSED) {
        log_info("filter.up", "a content filter is responding again", LOG_STR("filter", one->kind->name),
                 LOG_STR("server", one->server.name));
    }
}

/* Only a filter that cannot be reached or is too slow counts for the breaker. One that refuses a message at once keeps
 * nobody waiting, and a sender who knows such a message must not be able to turn the filter off with it. */
static enum err call_run(struct filters *f, struct filter *one, struct filter_call *call, struct filter_outcome *out,
                         struct buf *why)
{
    enum err e = filter_server_connect(&one->server, f->servers_dns, call->until_ms, &call->dial, why);
    if (e != OK) {
        breaker_log(one, false);
        return e;
    }
    e = one->kind->scan(call, out, why);
    if (e == OK || e == ERR_TIMEOUT) {
        breaker_log(one, e == OK);
    }
    return e;
}

static enum err call_make(struct filters *f, struct filter *one, const struct filter_mail *mail,
                          const char *client_name, struct filter_outcome *out)
{
    SCOPED_BUF(why, 1024);
    struct filter_call call = {.mail = mail,
                               .server = one->server.name,
                               .path = one->server.path,
                               .until_ms = clock_mono_ms(clock_system()) + one->cfg.timeout_ms,
                               .client_name = client_name,
                               .marks_only = one->cfg.marks_only};
    uint64_t begin_us = clock_perf_us();
    enum err e = call_run(f, one, &call, out, &why);
    dial_free(call.dial);
    metric_observe_us(&one->kind->seconds, clock_perf_us() - begin_us);
    if (e != OK) {
        log_warn("filter.failed", "a content filter failed to check a message", LOG_STR("filter", one->kind->name),
                 LOG_STR("server", one->server.name), LOG_STR("id", mail->id), LOG_STR("ip", mail->ip),
                 LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
    }
    return e;
}

static enum err filter_query(struct filters *f, struct filter *one, const struct filter_mail *mail,
                             const char *client_name, struct filter_outcome *out)
{
    enum err e = ERR_OVERLOAD;
    if (__atomic_add_fetch(&one->calls, 1, __ATOMIC_RELAXED) <= CALLS_MAX &&
        breaker_admits(&one->breaker, clock_mono_ms(clock_system()))) {
        e = call_make(f, one, mail, client_name, out);
    }
    (void)__atomic_sub_fetch(&one->calls, 1, __ATOMIC_RELAXED);
    return e;
}

static enum outage_cause outage_of(const struct filter *one)
{
    if (one->cfg.fail_open) {
        return OUTAGE_FILTER_SKIPPED;
    }
    return OUTAGE_FILTER;
}

/* A filter that fails without a mark at its breaker may fail only for this client's messages. */
static void outage_update(struct filter *one, const struct filter_mail *mail, enum err e)
{
    const struct filter **failed = &last_failed[one->cfg.fail_open];
    if (e == OK) {
        if (__atomic_load_n(failed, __ATOMIC_RELAXED) == one) {
            outage_end(outage_of(one));
        }
        return;
    }
    __atomic_store_n(failed, one, __ATOMIC_RELAXED);
    if (__atomic_load_n(&one->breaker.failures, __ATOMIC_RELAXED) > 0) {
        outage_note(outage_of(one));
    } else {
        outage_note_doubtful(outage_of(one), hash_table_key(mail->ip, strlen(mail->ip)));
    }
}

/* A refusal that has arrived before the failure is not lifted by failing open. */
static struct filter_outcome outcome_of_failure(const struct filter *one, const struct filter_mail *mail,
                                                enum filter_action answered)
{
    metric_inc(&one->kind->failures);
    if (one->kind == &rspamd_kind && mail->user == NULL) {
        rspamd_fields_remove(mail->content); /* they would pass for Rspamd's */
    }
    return (struct filter_outcome){.action =
                                       one->cfg.fail_open && answered < FILTER_DEFER ? FILTER_ACCEPT : FILTER_DEFER,
                                   .by = one->kind->name,
                                   .code = 451,
                                   .enhanced = "4.7.1",
                                   .text = "mail cannot be checked now, try again later",
                                   .note = "no answer"};
}

/* A lack of descriptors always defers the mail. Otherwise a flood of connections could get mail past a filter that
 * fails open. */
static struct filter_outcome filter_scan(struct filters *f, struct filter *one, const struct filter_mail *mail,
                                         const char *client_name)
{
    struct filter_outcome outcome = {.action = FILTER_ACCEPT, .by = one->kind->name};
    if (!client_files_take(CLIENT_FILE_FILTER)) {
        outage_note(OUTAGE_FILES);
        return outcome_of_failure(one, mail, FILTER_DEFER);
    }
    const enum err e = filter_query(f, one, mail, client_name, &outcome);
    client_files_release();
    outage_update(one, mail, e);
    if (e != OK) {
        return outcome_of_failure(one, mail, outcome.action);
    }
    return outcome;
}

void filters_scan(struct filters *f, const struct filter_mail *mail, struct filter_outcome *out)
{
    char client_name[DNS_NAME_BYTES_MAX + 1] = ""; /* Rspamd gives mail without one 3.5 points */
    struct ip ip;
    bool spam = false;
    if (mail->user == NULL && ip_parse(slice_str(mail->ip), &ip) == OK) {
        (void)!dns_fcrdns_name(f->clients_dns, &ip, client_name);
    }
    *out = (struct filter_outcome){.action = FILTER_ACCEPT, .by = ""};
    for (size_t i = 0; i < f->n && out->action < FILTER_DEFER; i++) {
        struct filter_outcome one = filter_scan(f, &f->list[i], mail, client_name);
        if (one.action == FILTER_GREYLIST && mail->user != NULL) {
            one.action = FILTER_ACCEPT;
        }
        spam = spam || one.action == FILTER_JUNK;
        if (one.action >= out->action) {
            *out = one;
        }
    }
    out->spam = spam;
}
