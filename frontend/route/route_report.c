#include "frontend/route/route_report.h"

#include "frontend/route/tls_counter.h"
#include "proto/base/scope.h"

/* Keeps as many whole lines as a count has room for. */
static enum err keep_lines(struct slice text, struct arena *arena, const char **out)
{
    if (text.n > REPORT_POLICY_BYTES_MAX) {
        for (text.n = REPORT_POLICY_BYTES_MAX; text.n > 0 && text.p[text.n - 1] != '\n';) {
            text.n--;
        }
    }
    const char *kept = arena_slice_str(arena, text);
    TRY_ALLOC(kept);
    *out = kept;
    return OK;
}

/* As in a zone file (RFC 8460, 4.5). */
static enum err put_tlsa(struct buf *out, const struct tlsa *record)
{
    TRY(buf_printf(out, "%u %u %u ", record->usage, record->selector, record->matching));
    for (size_t i = 0; i < record->data.n && out->len <= REPORT_POLICY_BYTES_MAX; i++) {
        TRY(buf_printf(out, "%02X", record->data.p[i]));
    }
    return buf_append_u8(out, '\n');
}

static enum err describe_dane(struct route_server *server, struct arena *arena)
{
    SCOPED_BUF(text, 2 * REPORT_POLICY_BYTES_MAX);
    for (size_t i = 0; i < server->n_tlsa && text.len <= REPORT_POLICY_BYTES_MAX; i++) {
        TRY(put_tlsa(&text, &server->tlsa[i]));
    }
    return keep_lines(buf_slice(&text), arena, &server->tlsa_text);
}

enum err route_report_describe(struct route_servers *servers, struct slice sts_policy, struct arena *arena)
{
    if (!servers->reported) {
        return OK;
    }
    for (size_t i = 0; i < servers->n; i++) {
        TRY(describe_dane(&servers->list[i], arena));
    }
    return keep_lines(sts_policy, arena, &servers->sts_text);
}

static void count_server(const struct route_servers *servers, const struct route_server *server, struct tls_event event,
                         struct report_counter *counter)
{
    if (server->facts.dane == ROUTE_DANE_FAILED) {
        event.policy = ROUTE_POLICY_DANE;
        event.failure = "dnssec-invalid";
    } else if (route_sts_matters(server) && server->facts.sts != STS_MODE_NONE && !server->facts.sts_covers) {
        event.failure = "validation-failure";
    } else {
        return;
    }
    event.host = server->host;
    event.policy_text = route_policy_text(servers, server, event.policy);
    tls_counter_add(counter, &event);
}

void route_report_count_failures(struct route_servers *servers, const char *domain, struct report_counter *counter)
{
    if (__atomic_exchange_n(&servers->counted, true, __ATOMIC_RELAXED)) {
        return;
    }
    const struct tls_event event = {.domain = domain,
                                    .host = "",
                                    .policy = ROUTE_POLICY_STS,
                                    .failure = servers->sts_failure,
                                    .reported = servers->reported,
                                    .policy_text = route_policy_text(servers, NULL, ROUTE_POLICY_STS)};
    if (event.failure != NULL) {
        tls_counter_add(counter, &event);
    }
    for (size_t i = 0; i < servers->n; i++) {
        count_server(servers, &servers->list[i], event, counter);
    }
}
