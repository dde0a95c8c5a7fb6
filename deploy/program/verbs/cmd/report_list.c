#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/domains/report.h"
#include "deploy/program/verbs/directory/setting.h"

struct listing {
    struct verb *verb;
    const char *domain; /* NULL: all */
};

static enum err print_report(const Pb__Report *report, void *user)
{
    const struct listing *l = user;
    char day[REPORT_DAY_BYTES];
    report_day_text(report->day, day);
    if (l->domain == NULL || slice_ieq_str(slice_str(report->domain), l->domain)) {
        CTL_ROW(l->verb, {CTL_TEXT("day", day)}, {CTL_TEXT("kind", report_kind_name(report))},
                {CTL_TEXT("domain", report->domain)}, {CTL_NUMBER("count", report->count)},
                {CTL_NUMBER("omitted", report->omitted)});
    }
    return OK;
}

static enum err print_reports(struct verb *v, const char *domain)
{
    const struct report_source directory = verb_report_source(v);
    struct listing l = {.verb = v};
    if (domain != NULL) {
        TRY(verb_domain_new(v, domain, &l.domain));
    }
    ctl_out_list(v, NULL);
    TRY(report_read_list(&directory, print_report, &l));
    ctl_out_end(v);
    return OK;
}

static int report_list_run(struct verb *v, int argc, char **argv)
{
    if (argc > 1 || (argc == 1 && !old_domain_check("report list", argv[0]))) {
        return CTL_USAGE;
    }
    enum err e = print_reports(v, argc == 1 ? argv[0] : NULL);
    if (e != OK) {
        return old_setting_fail("report", "list", e);
    }
    return 0;
}

VERB(report_list) = {
    .name = "report list",
    .old_args = "[DOMAIN] [--json]",
    .help = "list the DMARC and TLS reports that are not sent yet: day, kind, domain, messages or sessions, messages "
            "left out",
    .old_run = report_list_run,
};
