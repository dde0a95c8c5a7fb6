#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_report.h"
#include "deploy/program/ctl/ctl_setting.h"

struct listing {
    struct ctl *ctl;
    const char *domain; /* NULL: all */
};

static enum err print_report(const Pb__Report *report, void *user)
{
    const struct listing *l = user;
    char day[REPORT_DAY_BYTES];
    report_day_text(report->day, day);
    if (l->domain == NULL || slice_ieq_str(slice_str(report->domain), l->domain)) {
        CTL_ROW(l->ctl, {CTL_TEXT("day", day)}, {CTL_TEXT("kind", report_kind_name(report))},
                {CTL_TEXT("domain", report->domain)}, {CTL_NUMBER("count", report->count)},
                {CTL_NUMBER("omitted", report->omitted)});
    }
    return OK;
}

static enum err print_reports(struct ctl *c, const char *domain)
{
    const struct report_source directory = ctl_report_source(c);
    struct listing l = {.ctl = c};
    if (domain != NULL) {
        TRY(ctl_domain_new(c, domain, &l.domain));
    }
    ctl_out_list(c, NULL);
    TRY(report_read_list(&directory, print_report, &l));
    ctl_out_end(c);
    return OK;
}

static int report_list_run(struct ctl *c, int argc, char **argv)
{
    if (argc > 1 || (argc == 1 && !ctl_domain_check("report list", argv[0]))) {
        return CTL_USAGE;
    }
    enum err e = print_reports(c, argc == 1 ? argv[0] : NULL);
    if (e != OK) {
        return ctl_setting_fail("report", "list", e);
    }
    return 0;
}

CTL_CMD(report_list) = {
    .name = "report list",
    .args = "[DOMAIN] [--json]",
    .help = "list the DMARC and TLS reports that are not sent yet: day, kind, domain, messages or sessions, messages "
            "left out",
    .run = report_list_run,
};
