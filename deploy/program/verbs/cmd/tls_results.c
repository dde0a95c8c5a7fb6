#include <stdio.h>

#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/directory/setting.h"
#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/rpc/report.h"
#include "proto/schema/tls_report.pb-c.h"

static void print_count(struct verb *v, const Pb__TlsCount *count)
{
    const char *result = count->result;
    char day[16];
    if (result[0] == '\0') {
        result = "success";
    }
    calendar_format((int64_t)count->day * DAY_S, CALENDAR_DATE, day, sizeof(day));
    CTL_ROW(v, {CTL_TEXT("day", day)}, {CTL_TEXT("domain", count->domain)}, {CTL_TEXT("policy", count->policy)},
            {CTL_TEXT("result", result)}, {CTL_NUMBER("sessions", count->sessions)}, {CTL_TEXT("host", count->host)});
}

static enum err print_counts(struct verb *v, const char *domain)
{
    Pb__ReadTlsCounts read = PB__READ_TLS_COUNTS__INIT;
    if (domain != NULL) {
        TRY(verb_domain_new(v, domain, &domain));
        read.domain = (char *)domain;
    }
    ctl_out_list(v, NULL);
    do {
        ProtobufCMessage *reply;
        TRY(verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_TLS_COUNTS, &read.base, &reply));
        const Pb__ReadTlsCountsResult *page = (const Pb__ReadTlsCountsResult *)reply;
        for (size_t i = 0; i < page->n_counts; i++) {
            print_count(v, page->counts[i]);
        }
        read.after = page->next;
    } while (read.after.len > 0);
    ctl_out_end(v);
    return OK;
}

static int tls_results_run(struct verb *v, int argc, char **argv)
{
    if (argc > 1 || (argc == 1 && !old_domain_check("tls results", argv[0]))) {
        return CTL_USAGE;
    }
    const char *domain = argc == 1 ? argv[0] : NULL;
    enum err e = print_counts(v, domain);
    if (e != OK) {
        return old_setting_fail("tls", "results", e);
    }
    return 0;
}

VERB(tls_results) = {
    .name = "tls results",
    .old_args = "[DOMAIN] [--json]",
    .help = "show how TLS went with the domains that ask for reports (TLS-RPT): day, domain, policy, result, sessions, "
            "host",
    .old_run = tls_results_run,
};
