#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/report.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param report_list_params[] = {
    {"domain", PARAM_DOMAIN, PARAM_POSITION | PARAM_STRICT, "List only the reports for this domain."},
    {NULL},
};

static const struct verb_cell report_list_rows[] = {
    {"day", CELL_TEXT, "Day that the report covers, in UTC."},
    {"kind", CELL_TEXT, "Type of the report: dmarc or tls."},
    {"domain", CELL_TEXT, "Domain to which the report will be sent."},
    {"count", CELL_NUMBER,
     "Number of messages that a DMARC report covers, or number of SMTP sessions that a TLS report covers."},
    {"omitted", CELL_NUMBER,
     "Number of messages that are omitted from the report because the report has reached its maximum number of rows."},
    {NULL},
};

struct report_list_listing {
    struct verb *verb;
    const char *domain; /* NULL: all */
};

static enum err report_row(const Pb__Report *report, void *user)
{
    const struct report_list_listing *l = user;
    char day[REPORT_DAY_BYTES];
    report_day_text(report->day, day);
    if (l->domain == NULL || slice_ieq_str(slice_str(report->domain), l->domain)) {
        VERB_ROW(l->verb, {"day", .text = day}, {"kind", .text = report_kind_name(report)},
                 {"domain", .text = report->domain}, {"count", .number = report->count},
                 {"omitted", .number = report->omitted});
    }
    return OK;
}

static enum err report_list_run(struct verb *v)
{
    const struct report_source directory = verb_report_source(v);
    struct report_list_listing l = {.verb = v};
    if (verb_given(v, "domain")) {
        TRY(verb_domain_new(v, verb_text(v, "domain"), &l.domain));
    }
    return report_read_list(&directory, report_row, &l);
}

VERB(report_list) = {
    .name = "report list",
    .group = GROUP_RECEIVING,
    .help = "list the DMARC and TLS reports that have not been sent yet, with their day, type, domain, number of "
            "messages or sessions, and number of omitted messages",
    .params = report_list_params,
    .rows = report_list_rows,
    .forms = FORMS_ALL,
    .run = report_list_run,
    .route = "GET /v1/reports",
    .role = ROLE_PROVIDER,
};
