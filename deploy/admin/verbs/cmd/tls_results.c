#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/report/report.h"
#include "proto/schema/tls_report.pb-c.h"

static const struct verb_param tls_results_params[] = {
    {"domain", PARAM_DOMAIN, PARAM_POSITION | PARAM_STRICT, "List only the results for this recipient domain."},
    {NULL},
};

static const struct verb_cell tls_results_rows[] = {
    {"day", CELL_TEXT, "Day on which the TLS sessions took place, in UTC."},
    {"domain", CELL_TEXT, "Recipient domain that the mail was sent to."},
    {"policy", CELL_TEXT, "Type of the domain's TLS policy, as defined in RFC 8460."},
    {"result", CELL_TEXT, "Outcome of the TLS sessions: success, or the RFC 8460 result type of the failure."},
    {"sessions", CELL_NUMBER, "Number of TLS sessions that had this result."},
    {"host", CELL_TEXT, "Name of the MX host that was contacted."},
    {NULL},
};

static void count_row(struct verb *v, const Pb__TlsCount *count)
{
    char day[REPORT_DAY_BYTES];
    report_day_text(count->day, day);
    VERB_ROW(v, {"day", .text = day}, {"domain", .text = count->domain}, {"policy", .text = count->policy},
             {"result", .text = count->result[0] != '\0' ? count->result : "success"},
             {"sessions", .number = count->sessions}, {"host", .text = count->host});
}

static enum err tls_results_run(struct verb *v)
{
    Pb__ReadTlsCounts read = PB__READ_TLS_COUNTS__INIT;
    const char *domain = verb_text(v, "domain");
    if (domain != NULL) {
        TRY(verb_domain_new(v, domain, &domain));
        read.domain = (char *)(uintptr_t)domain;
    }
    do {
        const Pb__ReadTlsCountsResult *page = NULL;
        TRY(verb_directory_call(v, rpc_tls_counts(&read, &page)));
        for (size_t i = 0; i < page->n_counts; i++) {
            count_row(v, page->counts[i]);
        }
        read.after = page->next;
    } while (read.after.len > 0);
    return OK;
}

VERB(tls_results) = {
    .name = "tls results",
    .group = GROUP_SENDING,
    .help = "show the results of outgoing TLS sessions with domains that request reports (TLS-RPT): day, domain, "
            "policy, result, sessions, host",
    .params = tls_results_params,
    .rows = tls_results_rows,
    .forms = FORMS_ALL,
    .run = tls_results_run,
    .route = "GET /v1/tls-results",
    .role = ROLE_PROVIDER,
};
