#include "frontend/report/dmarc_row.h"

#include "frontend/backend/report_counter.h"
#include "proto/message/domain_name.h"
#include "proto/message/message.h"

/* Both kinds of reports have this subject. */
static bool is_report(struct slice header)
{
    struct slice name;
    struct slice value;
    struct slice line;
    while (msg_header_next(&header, &name, &value, &line)) {
        if (slice_ieq_str(name, "subject")) {
            return slice_istarts_with(slice_trim(value), "Report Domain:");
        }
    }
    return false;
}

/* Two receivers would otherwise report on each other's reports for ever, and one on the bounces of its own. A forger
 * cannot hide behind the subject, since the message has to pass. */
bool dmarc_row_wanted(const struct dmarc_event *event, const char *sender)
{
    const struct dmarc_result *d = &event->verdicts->dmarc;
    if (d->record.rua[0] == '\0' || !domain_name_valid(slice_str(d->record.domain), DOMAIN_DNS) ||
        d->domain[0] == '\0') {
        return false;
    }
    return !slice_ieq_str(slice_str(event->recipient), sender) &&
           !(d->verdict == VERDICT_PASS && is_report(event->header));
}

static const char *disposition_of(const struct dmarc_event *event)
{
    const struct dmarc_result *d = &event->verdicts->dmarc;
    if (d->verdict == VERDICT_PASS && d->policy != DMARC_POLICY_NONE) {
        return "pass";
    }
    return dmarc_policy_name(event->disposition);
}

static const char *reason_of(const struct dmarc_event *event)
{
    const struct dmarc_result *d = &event->verdicts->dmarc;
    if (d->verdict == VERDICT_PASS) {
        return "";
    }
    if (event->override == DMARC_OVERRIDE_TRUSTED_FORWARDER) {
        return "trusted_forwarder";
    }
    if (event->override == DMARC_OVERRIDE_LOCAL_POLICY) {
        return "local_policy";
    }
    if (event->disposition != d->policy) {
        return "other"; /* DNS has failed */
    }
    if (d->record.testing) {
        return "policy_test_mode";
    }
    return "";
}

/* RFC 9990 wants passing signatures of the author's domain first, and those that do not pass last. */
enum rank { RANK_AUTHOR, RANK_POLICY_DOMAIN, RANK_PASSES, RANK_FAILS, RANKS };

static enum rank rank_of(const struct dkim_result *signature, const struct dmarc_result *d)
{
    if (signature->verdict != VERDICT_PASS) {
        return RANK_FAILS;
    }
    if (strcmp(signature->domain, d->domain) == 0) {
        return RANK_AUTHOR;
    }
    if (strcmp(signature->domain, d->record.domain) == 0) {
        return RANK_POLICY_DOMAIN;
    }
    return RANK_PASSES;
}

static void add_signature(struct dmarc_row *r, const struct dkim_result *result)
{
    Pb__DmarcSignature *s = &r->signatures[r->row.n_signatures];
    pb__dmarc_signature__init(s);
    s->domain = (char *)result->domain;
    s->selector = (char *)result->selector;
    s->result = (char *)verdict_name(result->verdict);
    r->signature_list[r->row.n_signatures++] = s;
}

static void add_signatures(struct dmarc_row *r, const struct verdicts *v)
{
    r->row.signatures = r->signature_list;
    for (enum rank rank = RANK_AUTHOR; rank < RANKS && r->row.n_signatures < v->dkim.n; rank++) {
        for (uint32_t i = 0; i < v->dkim.n; i++) {
            if (rank_of(&v->dkim.list[i], &v->dmarc) == rank) {
                add_signature(r, &v->dkim.list[i]);
            }
        }
    }
    while (r->row.n_signatures > 0 && pb__dmarc_count__get_packed_size(&r->count) > REPORT_COUNTER_COUNT_BYTES_MAX) {
        r->row.n_signatures--;
    }
}

static void set_policy(Pb__DmarcPolicy *policy, const struct dmarc_record *record)
{
    pb__dmarc_policy__init(policy);
    policy->p = (char *)dmarc_policy_name(record->p);
    policy->sp = (char *)dmarc_policy_name(record->sp);
    policy->np = (char *)dmarc_policy_name(record->np);
    policy->dkim_strict = record->dkim_strict;
    policy->spf_strict = record->spf_strict;
    policy->testing = record->testing;
}

static void set_row(Pb__DmarcRow *row, const struct dmarc_event *event)
{
    const struct verdicts *v = event->verdicts;
    pb__dmarc_row__init(row);
    row->ip = (char *)event->ip;
    row->header_from = (char *)v->dmarc.domain;
    row->envelope_from = v->spf.of_helo ? "" : (char *)v->spf.domain;
    row->disposition = (char *)disposition_of(event);
    row->reason = (char *)reason_of(event);
    row->dkim_aligned = v->dmarc.dkim_aligned;
    row->spf_aligned = v->dmarc.spf_aligned;
    row->spf_domain = (char *)v->spf.domain;
    row->spf_result = (char *)verdict_name(v->spf.verdict);
}

void dmarc_row_make(const struct dmarc_event *event, uint32_t day, struct dmarc_row *out)
{
    const struct dmarc_record *record = &event->verdicts->dmarc.record;
    pb__dmarc_count__init(&out->count);
    out->count.day = day;
    out->count.domain = (char *)record->domain;
    out->count.policy = &out->policy;
    out->count.row = &out->row;
    set_policy(&out->policy, record);
    set_row(&out->row, event);
    add_signatures(out, event->verdicts);
}
