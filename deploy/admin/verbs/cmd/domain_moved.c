#include <stdio.h>

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/domains/own_mx.h"
#include "deploy/admin/verbs/domains/relayed.h"
#include "deploy/admin/verbs/domains/zone.h"
#include "deploy/admin/verbs/parallel.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define LOOKUPS_AT_ONCE 32
#define PAGE_DOMAINS 100

static const struct verb_param domain_moved_params[] = {
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell domain_moved_rows[] = {
    {"domain", CELL_TEXT, "Name of the domain, in its stored form."},
    {"tenant", CELL_TEXT, "Tenant that owns the domain."},
    {"status", CELL_TEXT,
     "Where the domain's MX records point: `elsewhere`, `nowhere`, `here` (to this cluster), or `unknown` if the DNS "
     "lookup failed."},
    {"mx", CELL_TEXT, "Most preferred MX host of the domain."},
    {"follow_mx", CELL_BOOL,
     "Whether mail from other hosted domains to this domain is routed by its MX records instead of being delivered "
     "locally."},
    {NULL},
};

enum mx_status { MX_UNKNOWN, MX_HERE, MX_ELSEWHERE, MX_NOWHERE };

struct mx_finding {
    const Pb__HostedDomain *domain;
    enum mx_status status;
    char host[DIR_DOMAIN_BYTES_MAX + 1];
};

struct mx_survey {
    struct verb_own_mx own;
    struct zone_dns dns;
    struct mx_finding page[PAGE_DOMAINS];
    size_t left;                  /* Number of domains that may still be checked. */
    char next[VERB_CURSOR_BYTES]; /* Where the next page begins. */
    bool catches_mail;
    bool undecided;
};

static enum err mx_finding_fill(struct verb *v, const struct mx_survey *s, struct mx_finding *io)
{
    struct zone_dns dns = s->dns;
    struct dns_answer mx;
    const char *name;
    bool ours;
    uint32_t first = UINT32_MAX;
    dns.arena = &v->arena;
    TRY(verb_domain_new(v, io->domain->name, &name));
    TRY(zone_dns_lookup(&dns, slice_str(name), DNS_MX, &mx));
    for (size_t i = 0; i < mx.n_records; i++) {
        if (mx.records[i].preference < first) {
            first = mx.records[i].preference;
            snprintf(io->host, sizeof(io->host), "%.*s", (int)mx.records[i].data.n, (const char *)mx.records[i].data.p);
        }
    }
    TRY(verb_own_mx_is_first(&s->own, &dns, name, &mx, &ours));
    if (ours) {
        io->status = MX_HERE;
    } else if (io->host[0] == '\0') {
        io->status = MX_NOWHERE;
    } else {
        io->status = MX_ELSEWHERE;
    }
    return OK;
}

/* One domain's broken name servers must not hide the other domains. */
static enum err mx_finding_step(struct verb *v, size_t i, void *survey)
{
    struct mx_survey *s = survey;
    const enum err e = mx_finding_fill(v, s, &s->page[i]);
    if (e == ERR_SHUTDOWN) {
        return e;
    }
    return OK;
}

static enum err mx_finding_emit(struct verb *v, struct mx_survey *s, const struct mx_finding *f)
{
    static const char *const names[] = {"unknown", "here", "elsewhere", "nowhere"};
    const Pb__HostedDomain *d = f->domain;
    enum verb_relayed relayed;
    if (!d->follows_mx) {
        if (f->status == MX_HERE) {
            return OK;
        }
        TRY(verb_relayed_get(v, d->name, &relayed));
        if (relayed != VERB_RELAYED_NO) { /* Its main server is meant to be another one. */
            return OK;
        }
        s->catches_mail = s->catches_mail || f->status == MX_ELSEWHERE;
        s->undecided = s->undecided || f->status == MX_UNKNOWN;
    }
    VERB_ROW(v, {"domain", .text = d->name}, {"tenant", .text = d->tenant_name, .none = d->tenant == 0},
             {"status", .text = names[f->status]}, {"mx", .text = f->host, .none = f->host[0] == '\0'},
             {"follow_mx", .flag = d->follows_mx});
    return OK;
}

static enum err mx_survey_page(struct verb *v, struct mx_survey *s)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    const Pb__ReadDomainsResult *r;
    size_t n = 0;
    req.after = s->next;
    req.limit = (uint32_t)size_min(s->left, PAGE_DOMAINS);
    TRY(verb_domains_read(v, &req, &r));
    for (size_t i = 0; i < size_min(r->n_domains, req.limit); i++, s->left--) {
        if (!verb_domain_is_pending(r->domains[i])) {
            s->page[n++] = (struct mx_finding){.domain = r->domains[i]};
        }
    }
    if (n > 0) {
        TRY(verb_parallel(v, LOOKUPS_AT_ONCE, n, mx_finding_step, s));
    }
    for (size_t i = 0; i < n; i++) {
        TRY(mx_finding_emit(v, s, &s->page[i]));
    }
    snprintf(s->next, sizeof(s->next), "%s", r->next);
    return OK;
}

static enum err mx_survey_end(struct verb *v, const struct mx_survey *s)
{
    if (s->next[0] != '\0') {
        TRY(verb_next(v, s->next));
    }
    if (verb_form(v) == FORM_DATA || (!s->catches_mail && !s->undecided)) {
        return OK;
    }
    verb_end(v);
    if (!s->catches_mail) {
        return verb_fail_as(v, VERB_UNDECIDED, ERR_UNAVAILABLE);
    }
    return verb_fail(
        v, ERR_INVAL, NULL,
        CODED("domain.moved",
              "some domains have MX records that point to other servers, but mail that local users send to "
              "those domains is still delivered here, to this cluster's mailboxes. To send that mail to the "
              "servers in the MX records instead, run `pillarbox ctl domain set DOMAIN --follow-mx`"));
}

static enum err domain_moved_run(struct verb *v)
{
    SCOPED(config_fini) struct config config = {0};
    SCOPED_ARENA(texts, 64 * 1024);
    SCOPED(verb_zone_dns_close) struct zone_dns dns = {0};
    struct mx_survey s = {.left = verb_page_limit(v)};
    snprintf(s.next, sizeof(s.next), "%s", verb_text_or(v, "after", ""));
    TRY(verb_config(v, &config));
    TRY(verb_own_mx_read(v, &config, &texts, &s.own));
    if (s.own.n == 0) {
        verb_code(v, "no_hostname");
        return verb_fail(v, ERR_INVAL, NULL,
                         CODED("domain.moved_no_host",
                               "cannot check the MX records, because the server has no public host name; set one with "
                               "`pillarbox ctl public set`"));
    }
    TRY(verb_zone_dns_open(v, &config, &dns));
    s.dns = dns;
    do {
        arena_reset(&v->arena);
        TRY(mx_survey_page(v, &s));
    } while (s.next[0] != '\0' && s.left > 0);
    return mx_survey_end(v, &s);
}

VERB(domain_moved) = {
    .name = "domain moved",
    .group = GROUP_CUSTOMERS,
    .help = "list the domains whose MX records do not point to this server (exit status 1 if mail for a domain that "
            "points elsewhere is still delivered here, 3 if the check is inconclusive)",
    .summary = "list the domains whose MX records do not point to this server; `limit` applies to the number of "
               "domains checked",
    .params = domain_moved_params,
    .rows = domain_moved_rows,
    .forms = FORMS_ALL,
    .run = domain_moved_run,
    .route = "GET /v1/moved-domains",
    .role = ROLE_PROVIDER,
};
