#include <stdio.h>

#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/domains/report.h"
#include "deploy/program/verbs/directory/setting.h"
#include "deploy/program/local_time.h"
#include "deploy/program/reports.h"
#include "proto/base/scope.h"
#include "proto/rpc/report.h"

#define WHAT "report print"
#define NO_SENDER "unset@example.invalid"
#define WHY_BYTES 1024

static bool day_parse(const char *text, uint32_t *out)
{
    char midnight[REPORT_DAY_BYTES + 16];
    uint64_t ms;
    SCOPED_BUF(why, WHY_BYTES);
    (void)snprintf(midnight, sizeof(midnight), "%sT00:00:00Z", text);
    if (strlen(text) >= REPORT_DAY_BYTES || local_time_parse(midnight, 0, &ms, &why) != OK) {
        fputs("pillarbox ctl: " WHAT ": a day is written as 2026-11-30\n", stderr);
        return false;
    }
    *out = report_day(ms);
    return true;
}

static enum err print_report(struct verb *v, Pb__Report *which, const char *domain, const struct report_author *by)
{
    const struct report_source directory = verb_report_source(v);
    struct report report;
    SCOPED_ARENA(arena, REPORT_ARENA_BYTES);
    SCOPED_BUF(document, REPORT_DOCUMENT_BYTES);
    TRY(verb_domain_new(v, domain, &domain));
    which->domain = (char *)domain;
    TRY(report_read(&directory, which, &arena, &report));
    TRY(report_write(&report, by, &document));
    (void)fwrite(buf_slice(&document).p, 1, document.len, stdout); /* ctl looks for errors of stdout at its end */
    return OK;
}

static int print_with(struct verb *v, struct config config, Pb__Report *which, const char *domain)
{
    struct report_author by;
    SCOPED_BUF(why, WHY_BYTES);
    if (config.reports_sender[0] == '\0') {
        config.reports_sender = NO_SENDER;
    }
    enum err e = reports_author(&config, &v->arena, &by, &why);
    if (e != OK) {
        return old_fail_why(WHAT, buf_slice(&why), e);
    }
    e = print_report(v, which, domain, &by);
    if (e == ERR_NOTFOUND) {
        return old_missing(WHAT, domain, e, "no such report waits; one that was sent is not kept");
    }
    return e == OK ? 0 : old_setting_fail(WHAT, domain, e);
}

static int report_print_run(struct verb *v, int argc, char **argv)
{
    Pb__Report which = PB__REPORT__INIT;
    struct config config;
    if (argc != 3 || !day_parse(argv[0], &which.day) || !old_domain_check(WHAT, argv[2])) {
        return CTL_USAGE;
    }
    which.kind = strcmp(argv[1], "tls") == 0 ? PB__REPORT__KIND__TLS : PB__REPORT__KIND__DMARC;
    if (strcmp(argv[1], report_kind_name(&which)) != 0) {
        return CTL_USAGE;
    }
    if (!old_server_config(v, &config)) {
        return 1;
    }
    int status = print_with(v, config, &which, argv[2]);
    config_fini(&config);
    return status;
}

VERB(report_print) = {
    .name = WHAT,
    .old_args = "DAY (dmarc | tls) DOMAIN",
    .help = "print a report that is not sent yet, as XML or JSON",
    .old_run = report_print_run,
};
