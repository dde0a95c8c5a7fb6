#include <stdio.h>

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/report.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/config/config.h"
#include "deploy/config/local_time.h"
#include "frontend/report/report.h"
#include "proto/base/scope.h"
#include "proto/mail/report.h"

#define NO_SENDER "unset@example.invalid"
#define WHY_BYTES 1024

static enum err day_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_ms)
{
    char midnight[REPORT_DAY_BYTES + 16];
    SCOPED_BUF(why, WHY_BYTES);
    snprintf(midnight, sizeof(midnight), "%sT00:00:00Z", text);
    if (strlen(text) >= REPORT_DAY_BYTES || local_time_parse(midnight, 0, out_ms, &why) != OK) {
        return verb_refuse(v, p->name, "the day must have the form YYYY-MM-DD, such as 2026-11-30");
    }
    return OK;
}

static const struct verb_param report_print_params[] = {
    {"day", PARAM_TIME, PARAM_ARG, "Day that the report covers, in UTC, such as 2026-11-30.", .check = day_check},
    {"kind", PARAM_CHOICE, PARAM_ARG, "Type of the report.", .label = "(dmarc | tls)", .choices = "dmarc|tls"},
    {"domain", PARAM_DOMAIN, PARAM_SUBJECT | PARAM_STRICT, "Domain to which the report will be sent."},
    {NULL},
};

static enum err author_make(struct verb *v, struct config config, struct report_author *out)
{
    SCOPED_BUF(why, WHY_BYTES);
    if (config.reports_sender[0] == '\0') {
        config.reports_sender = NO_SENDER;
    }
    return verb_fail_coded(v,
                           report_author_make(config.reports_sender, config.reports_organization, &v->arena, out, &why),
                           "report.unprintable", &why);
}

static enum err report_print_run(struct verb *v)
{
    const struct report_source directory = verb_report_source(v);
    Pb__Report which = PB__REPORT__INIT;
    const char *domain;
    struct report_author by;
    struct report report;
    SCOPED(config_fini) struct config config = {0};
    SCOPED_ARENA(arena, REPORT_ARENA_BYTES);
    SCOPED_BUF(document, REPORT_DOCUMENT_BYTES);
    TRY(verb_config(v, &config));
    TRY(author_make(v, config, &by));
    TRY(verb_domain_new(v, verb_text(v, "domain"), &domain));
    which.day = report_day(verb_number(v, "day"));
    which.kind = strcmp(verb_text(v, "kind"), "tls") == 0 ? PB__REPORT__KIND__TLS : PB__REPORT__KIND__DMARC;
    which.domain = (char *)(uintptr_t)domain;
    TRY(report_read(&directory, &which, &arena, &report));
    TRY(report_write(&report, &by, &document));
    return verb_write(v, buf_slice(&document));
}

VERB(report_print) = {
    .name = "report print",
    .group = GROUP_RECEIVING,
    .help = "print a DMARC or TLS report that has not been sent yet, as XML or JSON",
    .params = report_print_params,
    .missing = PHRASE("no_report", "no such report is waiting to be sent; reports are not kept after they are sent"),
    .run = report_print_run,
};
