#include "frontend/route/tls_counter.h"

#include <arpa/inet.h>

#include "proto/schema/tls_report.pb-c.h"

#define STORE_EVERY_MS 3000
#define SUMS_BYTES_MAX (4 * 1024 * 1024)

#define RESULT_METRIC(policy, result)                                                                                  \
    {                                                                                                                  \
        .type = METRIC_TYPE_COUNTER, .name = "pillarbox_relay_tls_results_total",                                      \
        .help = "Number of results counted for TLS reports, by policy and result. Each TLS session with an MX host "   \
                "counts, and so does each TLS policy that could not be used.",                                         \
        .labels = "policy=\"" policy "\",result=\"" result "\""                                                        \
    }
#define POLICY(word)                                                                                                   \
    {                                                                                                                  \
        word, RESULT_METRIC(word, "success"), RESULT_METRIC(word, "failure")                                           \
    }

static struct {
    char *word;
    struct metric successes, failures;
} policies[] = {
    [ROUTE_POLICY_NONE] = POLICY("no-policy-found"),
    [ROUTE_POLICY_STS] = POLICY("sts"),
    [ROUTE_POLICY_DANE] = POLICY("tlsa"),
};
METRIC_LIST_COLUMN(policies, successes);
METRIC_LIST_COLUMN(policies, failures);

METRIC_COUNTER(
    metric_dropped, "pillarbox_relay_tls_results_dropped_total",
    "Number of TLS results missing from TLS reports because they could not be stored in the directory shard.");

const char *tls_counter_failure(enum tls_verdict verdict)
{
    switch (verdict) {
    case TLS_VERDICT_GOOD:
        return "";
    case TLS_VERDICT_NOT_OFFERED:
        return "starttls-not-supported";
    case TLS_VERDICT_UNTRUSTED:
        return "certificate-not-trusted";
    case TLS_VERDICT_EXPIRED:
        return "certificate-expired";
    case TLS_VERDICT_OTHER_NAME:
        return "certificate-host-mismatch";
    case TLS_VERDICT_NO_TLSA_MATCH:
        return "tlsa-invalid";
    case TLS_VERDICT_NO_HANDSHAKE:
        break;
    }
    return "validation-failure";
}

/* Writes nothing for AF_UNSPEC. */
static void address_text(const struct sockaddr_storage *address, char out[INET6_ADDRSTRLEN])
{
    if (address->ss_family == AF_INET) {
        (void)inet_ntop(AF_INET, &((const struct sockaddr_in *)address)->sin_addr, out, INET6_ADDRSTRLEN);
    } else if (address->ss_family == AF_INET6) {
        (void)inet_ntop(AF_INET6, &((const struct sockaddr_in6 *)address)->sin6_addr, out, INET6_ADDRSTRLEN);
    }
}

void tls_counter_add(struct report_counter *t, const struct tls_event *event)
{
    char sending_ip[INET6_ADDRSTRLEN] = "";
    char receiving_ip[INET6_ADDRSTRLEN] = "";
    bool failed = event->failure[0] != '\0';
    metric_inc(failed ? &policies[event->policy].failures : &policies[event->policy].successes);
    if (!event->reported) {
        return;
    }
    if (failed && event->address != NULL) { /* reports have the addresses of failures only */
        address_text(event->source, sending_ip);
        address_text(event->address, receiving_ip);
    }
    Pb__TlsCount count = PB__TLS_COUNT__INIT;
    count.day = report_counter_day(t);
    count.domain = (char *)event->domain;
    count.policy = policies[event->policy].word;
    count.host = (char *)event->host;
    count.result = (char *)event->failure;
    count.policy_text = (char *)event->policy_text;
    count.sending_ip = sending_ip;
    count.receiving_ip = receiving_ip;
    report_counter_add(t, &count.base);
}

static void set_sessions(ProtobufCMessage *count, uint64_t number)
{
    ((Pb__TlsCount *)count)->sessions = number;
}

static struct method_call make_call(ProtobufCMessage **counts, size_t n, struct arena *arena)
{
    Pb__OpTlsCount op = PB__OP_TLS_COUNT__INIT;
    op.counts = (Pb__TlsCount **)counts;
    op.n_counts = n;
    return rpc_tls_count(arena_dup(arena, &op, sizeof(op)));
}

enum err tls_counter_open(struct backend *backend, struct report_counter **out)
{
    const struct report_counter_config cfg = {.backend = backend,
                                              .every_ms = STORE_EVERY_MS,
                                              .bytes_max = SUMS_BYTES_MAX,
                                              .dropped = &metric_dropped,
                                              .method = METHOD_TLS_COUNT,
                                              .count_type = &pb__tls_count__descriptor,
                                              .set_number = set_sessions,
                                              .make_call = make_call};
    for (size_t i = 0; i < sizeof(policies) / sizeof(policies[0]); i++) {
        metric_register(&policies[i].successes);
        metric_register(&policies[i].failures);
    }
    return report_counter_open(&cfg, out);
}
