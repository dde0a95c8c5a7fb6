#include "frontend/report/report_send.h"

#include "frontend/report/report_mail.h"
#include "frontend/report/report_to.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/report.h"

#define CALL_MS 10000
#define DNS_MS 30000 /* for all questions of one report */
/* So long a report waits for an address that DNS says nothing of, while it has others. */
#define TIMEOUT_MS (6u * 3600 * 1000)
/* So long it waits for DNS at all. Domains that never answer must not pile up in front of the next day's reports. */
#define GIVE_UP_MS (24u * 3600 * 1000)

enum outcome { OUTCOME_SENT, OUTCOME_UNWANTED, OUTCOME_DEFERRED, OUTCOMES };

#define OUTCOME(kind, result)                                                                                          \
    {                                                                                                                  \
        .type = METRIC_TYPE_COUNTER, .name = "pillarbox_reports_total",                                                \
        .help = "Number of attempts to send a DMARC or TLS report, by kind and result.",                               \
        .labels = "kind=\"" kind "\",result=\"" result "\""                                                            \
    }

static struct metric outcomes[][OUTCOMES] = {
    [PB__REPORT__KIND__DMARC] = {OUTCOME("dmarc", "sent"), OUTCOME("dmarc", "unwanted"), OUTCOME("dmarc", "deferred")},
    [PB__REPORT__KIND__TLS] = {OUTCOME("tls", "sent"), OUTCOME("tls", "unwanted"), OUTCOME("tls", "deferred")},
};
METRIC_LIST(outcomes);

struct attempt {
    const struct report_queue *queue;
    struct dns *dns;
    const Pb__Report *which;
    struct arena *arena;
    struct report_to to;
    const char *why; /* of an error that follows now, or why nobody gets the report */
    bool sent;
};

void report_send_metrics_register(void)
{
    for (size_t i = 0; i < OUTCOMES; i++) {
        metric_register(&outcomes[PB__REPORT__KIND__DMARC][i]);
        metric_register(&outcomes[PB__REPORT__KIND__TLS][i]);
    }
}

static enum err call_directory(void *backend, struct method_call call, struct arena *arena)
{
    const struct backend_request request = {.call = call, .timeout_ms = CALL_MS};
    SCOPED_REPLY(reply);
    return backend_call(backend, &request, arena, &reply);
}

struct report_source report_source_of(struct backend *b)
{
    return (struct report_source){.call = call_directory, .user = b};
}

/* ERR_NOTFOUND: nobody gets it. */
static enum err find_addresses(struct attempt *a)
{
    struct dns_resolver dns = dns_resolver_make(a->dns, 0, DNS_MS);
    uint64_t waited_ms = u64_minus(backend_wall_ms(a->queue->backend), report_due_ms(a->which->day));
    enum err e = report_to_find(&dns.resolver, a->which, a->arena, &a->to);
    if (e == OK && a->to.unknown > 0 && (waited_ms < TIMEOUT_MS || a->to.addresses.n == 0)) {
        e = ERR_UNAVAILABLE;
    }
    a->why = "the report's recipients cannot be looked up in DNS";
    if (e != OK && e != ERR_SHUTDOWN && waited_ms >= GIVE_UP_MS) {
        return ERR_NOTFOUND;
    }
    TRY(e);
    if (a->to.addresses.n > 0) {
        return OK;
    }
    a->why = a->to.refused > 0 ? "the report's addresses are in other domains, which have not agreed to receive it"
                               : "the domain names no mailto: address";
    return ERR_NOTFOUND;
}

static const char *why_not_queued(enum err e)
{
    if (e == ERR_AUTH) {
        return "the domain of reports.sender has no DKIM key that signs";
    }
    if (e == ERR_NOTFOUND) {
        return "the report's recipient address is in a local domain, but does not exist";
    }
    return "storage does not accept the report's message";
}

/* ERR_NOTFOUND: it is not to be sent. */
static enum err queue_mail(struct attempt *a)
{
    const struct report_queue *q = a->queue;
    const struct report_source directory = report_source_of(q->backend);
    struct report report;
    SCOPED_BUF(mail, REPORT_DOCUMENT_BYTES);
    a->why = "the report is too old";
    if (backend_wall_ms(q->backend) >= report_due_ms(a->which->day) + REPORT_REMEMBERED_S * UINT64_C(1000)) {
        return ERR_NOTFOUND;
    }
    TRY(find_addresses(a));
    enum err e = report_read(&directory, a->which, a->arena, &report);
    a->why = e == ERR_NOTFOUND ? "another frontend has sent the report" : "the report cannot be read";
    TRY(e);
    a->why = "there was no space to store the report's counts";
    if (report.n_rows + report.n_counts == 0) {
        return ERR_NOTFOUND;
    }
    a->why = "the report's message cannot be composed";
    TRY(report_mail_write(&report, q->author, &a->to.addresses, backend_wall_ms(q->backend), &mail));
    e = report_queue_put(q, report.head, &a->to.addresses, buf_slice(&mail), a->arena);
    a->why = why_not_queued(e);
    return e;
}

/* The report is removed only after its mail is stored, so a crash in between repeats the mail's request. */
static enum err attempt_run(struct attempt *a)
{
    Pb__OpReportDone done = PB__OP_REPORT_DONE__INIT;
    done.report = (Pb__Report *)a->which;
    enum err e = queue_mail(a);
    if (e != OK && e != ERR_NOTFOUND) {
        return e;
    }
    a->sent = e == OK;
    e = call_directory(a->queue->backend, rpc_report_done(&done), a->arena);
    if (e != OK) {
        a->why = "the report cannot be removed from the directory shard";
    }
    return e;
}

static void log_outcome(const struct attempt *a, enum err e)
{
    const char *kind = report_kind_name(a->which);
    char day[REPORT_DAY_BYTES];
    char id[REPORT_MAIL_ID_BYTES];
    report_day_text(a->which->day, day);
    report_mail_id(a->which, id);
    if (e != OK) {
        metric_inc(&outcomes[a->which->kind][OUTCOME_DEFERRED]);
        log_warn("report.deferred", "a DMARC or TLS report could not be sent and will be retried",
                 LOG_STR("kind", kind), LOG_STR("day", day), LOG_STR("domain", a->which->domain),
                 LOG_STR("why", a->why), LOG_ERR(e));
    } else if (a->sent) {
        metric_inc(&outcomes[a->which->kind][OUTCOME_SENT]);
        log_info("report.sent", "a DMARC or TLS report was queued", LOG_STR("kind", kind), LOG_STR("day", day),
                 LOG_STR("domain", a->which->domain), LOG_STR("id", id), LOG_U64("count", a->which->count),
                 LOG_U64("omitted", a->which->omitted), LOG_U64("addresses", a->to.addresses.n),
                 LOG_U64("left_out", a->to.refused + a->to.unknown));
    } else {
        metric_inc(&outcomes[a->which->kind][OUTCOME_UNWANTED]);
        log_info("report.unwanted", "a DMARC or TLS report was dropped", LOG_STR("kind", kind), LOG_STR("day", day),
                 LOG_STR("domain", a->which->domain), LOG_STR("why", a->why));
    }
}

enum err report_send(const struct report_queue *q, struct dns *dns, const Pb__Report *which)
{
    SCOPED_ARENA(arena, REPORT_ARENA_BYTES);
    struct attempt a = {.queue = q, .dns = dns, .which = which, .arena = &arena};
    enum err e = attempt_run(&a);
    if (e != ERR_SHUTDOWN) {
        log_outcome(&a, e);
    }
    return e;
}
