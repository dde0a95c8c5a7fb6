#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/ctl_input.h"
#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_names.h"
#include "deploy/program/ctl_out.h"
#include "deploy/program/ctl_setting.h"
#include "proto/base/clock.h"
#include "proto/rpc/tls_report.h"
#include "proto/schema/tls_report.pb-c.h"

static void print_count(const Pb__TlsCount *count, bool json)
{
    struct civil_time t = civil_time_from_ms((uint64_t)count->day * TLS_REPORT_DAY_MS);
    const char *result = count->result;
    if (result[0] == '\0') {
        result = "success";
    }
    if (!json) { /* storage has taken only printable words */
        printf("%04u-%02u-%02u\t%s\t%s\t%s\t%" PRIu64 "\t%s\n", t.year, t.month, t.day, count->domain, count->policy,
               result, count->sessions, count->host);
        return;
    }
    printf("{\"day\":\"%04u-%02u-%02u\"", t.year, t.month, t.day);
    ctl_json_field("domain", count->domain);
    ctl_json_field("policy", count->policy);
    ctl_json_field("result", result);
    ctl_json_field("host", count->host);
    printf(",\"sessions\":%" PRIu64 "}", count->sessions);
}

static enum err print_counts(struct ctl *c, const char *domain, bool json)
{
    Pb__ReadTlsCounts read = PB__READ_TLS_COUNTS__INIT;
    size_t n = 0;
    if (domain != NULL) {
        TRY(ctl_domain_new(c, domain, &domain));
        read.domain = (char *)domain;
    }
    do {
        ProtobufCMessage *reply;
        TRY(ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_TLS_COUNTS, &read.base, &reply));
        const Pb__ReadTlsCountsResult *page = (const Pb__ReadTlsCountsResult *)reply;
        for (size_t i = 0; i < page->n_counts; i++) {
            ctl_json_next(json, n++);
            print_count(page->counts[i], json);
        }
        read.after = page->next;
    } while (read.after.len > 0);
    ctl_json_end(json, n);
    return OK;
}

static int tls_results_run(struct ctl *c, int argc, char **argv)
{
    bool json = ctl_out_form(c) == CTL_JSON;
    if (argc > 1 || (argc == 1 && !ctl_domain_check("tls results", argv[0]))) {
        return CTL_USAGE;
    }
    const char *domain = argc == 1 ? argv[0] : NULL;
    enum err e = print_counts(c, domain, json);
    if (e != OK) {
        return ctl_setting_fail("tls", "results", e);
    }
    return 0;
}

CTL_CMD(tls_results) = {
    .name = "tls results",
    .args = "[DOMAIN] [--json]",
    .help = "show how TLS went with the domains that ask for reports (TLS-RPT): day, domain, policy, result, sessions, "
            "host",
    .run = tls_results_run,
};
