#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/domains/dkim.h"
#include "deploy/admin/verbs/domains/relayed.h"
#include "deploy/admin/verbs/domains/spf.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/zone/zone_public.h"
#include "deploy/config/config.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"

#define TEXT_BYTES_MAX 4096

static const struct verb_param domain_dns_params[] = {
    VERB_DKIM_DOMAIN_PARAM,
    {"check", PARAM_FLAG, PARAM_OPTION, "Compare the required records with those published in DNS."},
    {"mx", PARAM_TEXT, PARAM_OPTION | PARAM_REPEATED,
     "Host name to use in an MX record instead of the server's public host name.", .role = ROLE_OPERATOR},
    {"spf", PARAM_TEXT, PARAM_OPTION | PARAM_REPEATED,
     "Additional SPF term that authorises other servers to send the domain's mail.", .role = ROLE_OPERATOR},
    {"standard_ports", PARAM_FLAG, PARAM_OPTION,
     "Write the records with each protocol's standard port, on the assumption that a proxy forwards that port to the "
     "configured listener.",
     .role = ROLE_OPERATOR},
    {NULL},
};

/* --- the facts --- */

static enum err params_read(struct verb *v, struct zone_facts *f, struct buf *spf, struct buf *why)
{
    const struct verb_texts hosts = verb_texts(v, "mx");
    const struct verb_texts terms = verb_texts(v, "spf");
    f->standard_ports = verb_given(v, "standard_ports");
    for (size_t i = 0; i < hosts.n; i++) {
        if (i == ZONE_MX_MAX || zone_host_parse(hosts.list[i], &v->arena, &f->mx[f->n_mx++]) != OK) {
            return EXPLAIN(why, ERR_INVAL,
                           "--mx must be a fully qualified host name, and can be given at most %d times", ZONE_MX_MAX);
        }
    }
    for (size_t i = 0; i < terms.n; i++) {
        TRY(zone_spf_terms_parse("--spf", terms.list[i], spf, why));
    }
    return OK;
}

static enum err gather_mx(struct verb *v, const struct config *config, const struct public_values *profile,
                          uint16_t smtp_port, struct zone_facts *f, struct buf *why)
{
    struct zone_hosts named;
    const bool own_listeners = !f->public_ports && profile->listeners.source == NULL;
    if (f->n_mx > 0) {
        return OK;
    }
    TRY(zone_mx_parse(profile->mx.text, &v->arena, &named, why));
    for (size_t i = 0; i < named.n; i++) {
        f->mx[f->n_mx++] = named.list[i];
    }
    if (named.n == 0 && (smtp_port != 0 || (own_listeners && config->smtp_listen[0] != '\0'))) {
        f->mx[f->n_mx++] = f->host;
        f->mx_needs_mapping = !f->standard_ports && smtp_port != ZONE_SMTP_PORT;
    }
    return OK;
}

/* A proxy also reaches listeners on loopback. */
static enum err gather_services(struct verb *v, const struct config *config, const struct public_values *profile,
                                struct zone_facts *f, struct buf *why)
{
    struct zone_ports ports;
    TRY(public_ports(profile, config, f->standard_ports, &ports, why));
    memcpy(f->ports, ports.services, sizeof(f->ports));
    f->public_ports = profile->ports.source != NULL;
    if (strcmp(profile->https.text, "on") == 0) {
        TRY(public_sts_policy(profile, f->host, &v->arena, &f->sts_policy, why));
    }
    return gather_mx(v, config, profile, ports.smtp, f, why);
}

static enum err gather_host(struct verb *v, const struct config *config, const struct public_values *profile,
                            struct zone_facts *f, struct buf *why)
{
    const char *name = profile->hostname.text;
    if (name[0] == '\0' || v->caller->hostname_is_given) {
        name = config->hostname;
    }
    if (zone_host_parse(name, &v->arena, &f->host) != OK) {
        verb_code(v, "no_hostname");
        if (f->for_customer) {
            return verb_fail(v, ERR_INVAL, NULL,
                             CODED("dns.no_host", "the server has no public host name yet; ask your provider"));
        }
        return EXPLAIN(why, ERR_INVAL,
                       "the configured hostname is '%s', which cannot be used in DNS records; pass the frontends' "
                       "configuration with --config FILE, use --set hostname=NAME, or store the name with `pillarbox "
                       "ctl public set --hostname NAME`",
                       name);
    }
    return OK;
}

/* Sets *io_address if somebody gets mail for this name. */
static enum err try_reader(struct verb *v, const char *local, const char *domain, const char **io_address)
{
    const Pb__ReadResolveResult *r;
    const char *address = arena_printf(&v->arena, "%s@%s", local, domain);
    TRY_ALLOC(address);
    TRY(verb_resolve(v, address, &r));
    /* Of a relayed domain's addresses only postmaster is sure to exist. */
    if (r->list ||
        (r->n_targets > 0 && (!r->targets[0]->relayed || r->n_aliases > 0 || strcmp(local, "postmaster") == 0))) {
        *io_address = address;
    }
    for (size_t i = 0; i < r->n_nobody; i++) { /* a customer does not learn whether another's address exists */
        bool own;
        TRY(verb_in_scope(v, r->nobody[i], &own));
        if (!own) {
            *io_address = address;
        }
    }
    return OK;
}

static enum err gather_readers(struct verb *v, struct zone_facts *f)
{
    TRY(try_reader(v, "postmaster", f->domain, &f->dmarc_reports));
    f->tls_reports = f->dmarc_reports;
    TRY(try_reader(v, "dmarc-reports", f->domain, &f->dmarc_reports));
    return try_reader(v, "tls-reports", f->domain, &f->tls_reports);
}

static enum err relayed_note(struct verb *v, const char *domain)
{
    enum verb_relayed how;
    TRY(verb_relayed_get(v, domain, &how));
    if (how != VERB_RELAYED_NO) {
        verb_advise(v,
                    "%s is relayed to another server. If that server also sends mail for the domain, add its IP "
                    "addresses with --spf. If it is the primary MX host, keep its MX record, with a lower preference "
                    "number than this server's.",
                    domain);
    }
    return OK;
}

static enum err gather_claim(struct verb *v, struct zone_facts *f)
{
    const Pb__HostedDomain *d;
    TRY(verb_domain_owner(v, f->domain, &d));
    if (d->state == PB__DOMAIN_STATE__DOMAIN_PENDING) {
        f->claim_token = d->token;
    }
    return OK;
}

static enum err zone_gather(struct verb *v, const struct config *config, struct slice spf, struct zone_facts *f,
                            struct zone *out, struct buf *why)
{
    struct public_values profile;
    TRY(verb_public_get(v, config, &profile, why));
    TRY(gather_host(v, config, &profile, f, why));
    TRY(gather_services(v, config, &profile, f, why));
    TRY(gather_readers(v, f));
    TRY(gather_claim(v, f));
    if (!f->for_customer) {
        TRY(relayed_note(v, f->domain));
    }
    TRY(verb_spf_gather(v, config, &profile, spf, f, why));
    return zone_make(f, &v->arena, out);
}

/* --- the results --- */

static void comment_say(struct verb *v, const struct zone_record *r)
{
    const char *left_out = r->value == NULL ? ", left out" : "";
    if (r->note == NULL) {
        verb_say(v, "; %s%s", zone_purpose_name(r->purpose), left_out);
    } else {
        verb_say(v, "; %s%s: %s", zone_purpose_name(r->purpose), left_out, phrase_text(r->note));
    }
}

/* A zone file, whose notes are comments. */
static enum err zone_give(struct verb *v, const struct zone *z)
{
    for (size_t i = 0; i < z->n; i++) {
        const struct zone_record *r = &z->records[i];
        const bool new_purpose = i == 0 || r->purpose != r[-1].purpose;
        if (i > 0 && new_purpose) {
            verb_say(v, "%s", "");
        }
        if (new_purpose || !slice_eq_str(slice_str(phrase_text(r->note)), phrase_text(r[-1].note))) {
            comment_say(v, r);
        }
        if (r->value != NULL) {
            TRY(verb_zone_say(v, r));
        }
        verb_zone_row(v, r, NULL);
    }
    return OK;
}

static void verdict_give(struct verb *v, const struct zone_record *r, const struct zone_verdict *verdict)
{
    verb_zone_row(v, r, verdict);
    if (verdict->status != ZONE_SKIPPED || r->purpose != ZONE_AUTOCONFIG) {
        verb_say(v, "%s\t%s\t%s%s%s", zone_status_name(verdict->status), zone_purpose_name(r->purpose), r->name,
                 phrase_buf_is_empty(&verdict->why) ? "" : "\t", phrase_text(phrase_in(&verdict->why)));
    }
}

static enum err zone_compare(struct verb *v, const struct config *config, const struct zone *z)
{
    SCOPED(verb_zone_dns_close) struct zone_dns dns = {0};
    bool wrong = false;
    bool unknown = false;
    enum err e = verb_zone_dns_open(v, config, &dns);
    if (e != OK) {
        return verb_fail_as(v, VERB_UNDECIDED, e);
    }
    for (size_t i = 0; i < z->n; i++) {
        const struct zone_verdict verdict = zone_check(&dns, z->facts, &z->records[i]);
        verdict_give(v, &z->records[i], &verdict);
        wrong = wrong || verdict.status >= ZONE_MISSING;
        unknown = unknown || verdict.status == ZONE_UNKNOWN;
    }
    if (wrong) {
        return verb_end_unhealthy(v, ERR_INVAL);
    }
    if (unknown && verb_form(v) != FORM_DATA) {
        verb_end(v);
        return verb_fail_as(v, VERB_UNDECIDED, ERR_UNAVAILABLE);
    }
    return OK;
}

static enum err domain_dns_run(struct verb *v)
{
    struct verb_dkim d;
    struct zone_facts facts = {.ring = &d.ring, .for_customer = !verb_has_role(v, ROLE_OPERATOR)};
    struct zone zone = {0};
    SCOPED(config_fini) struct config config = {0};
    SCOPED_BUF(spf, TEXT_BYTES_MAX);
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    enum err e = params_read(v, &facts, &spf, &why);
    if (e != OK) {
        return verb_fail_as(v, VERB_REFUSED, verb_fail_coded(v, e, "dns.bad_option", &why));
    }
    TRY(verb_dkim_open(v, verb_text(v, "domain"), &d));
    TRY(verb_config(v, &config));
    facts.domain = d.domain;
    facts.now_s = d.now_s;
    TRY(verb_fail_coded(v, zone_gather(v, &config, buf_slice(&spf), &facts, &zone, &why), "dns.bad_settings", &why));
    if (verb_given(v, "check")) {
        return zone_compare(v, &config, &zone);
    }
    return zone_give(v, &zone);
}

VERB(domain_dns) = {
    .name = "domain dns",
    .group = GROUP_START,
    .help = "print the DNS records that a domain needs; --check compares them with DNS (exit status 1 if a record is "
            "wrong or missing, 3 if the check is inconclusive)",
    .summary = "list the DNS records that a domain needs; `check` compares them with DNS",
    .params = domain_dns_params,
    .usage = "DOMAIN [--check] [--json] [--mx HOST]... [--spf TERM]... [--standard-ports]",
    .rows = verb_zone_cells,
    .forms = FORM_JSON,
    .errors = {VERB_DKIM_ERRORS},
    .run = domain_dns_run,
    .route = "GET /v1/domains/{domain}/dns",
    .role = ROLE_DOMAIN,
};
