#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/zone.h"
#include "deploy/admin/verbs/tenants/claims.h"
#include "deploy/admin/verbs/tenants/pending.h"
#include "proto/base/scope.h"

static const struct verb_param claim_list_params[] = {
    VERB_CLAIM_TENANT_PARAM,
    {"check", PARAM_FLAG, PARAM_OPTION,
     "Check whether the TXT record that proves ownership of each claimed domain is published in DNS."},
    {NULL},
};

/* After one failure DNS is asked no more, so that the list waits for one timeout at most. */
static enum err claim_row(struct verb *v, struct verb_claim_state s, struct zone_dns *dns)
{
    s.checked = dns->lookup != NULL && verb_claim_look_up(dns, s.claim->domain, s.claim->token, &s.found) == OK;
    if (!s.checked) {
        dns->lookup = NULL;
    }
    return verb_claim_give(v, &s, verb_row);
}

static enum err claim_rows(struct verb *v, const char *tenant, const Pb__DomainClaims *claims, struct zone_dns *dns)
{
    for (size_t i = 0; claims != NULL && i < claims->n_claims; i++) {
        TRY(claim_row(v, (struct verb_claim_state){.tenant = tenant, .claim = claims->claims[i]}, dns));
    }
    return OK;
}

static enum err pending_rows(struct verb *v, const Pb__ReadDomainsResult *page, void *dns)
{
    for (size_t i = 0; i < page->n_domains; i++) {
        const Pb__HostedDomain *d = page->domains[i];
        const Pb__DomainClaim claim = verb_pending_claim(d);
        if (d->tenant != 0 && d->state == PB__DOMAIN_STATE__DOMAIN_PENDING) {
            TRY(claim_row(v, (struct verb_claim_state){.tenant = d->tenant_name, .claim = &claim, .pending = true},
                          dns));
        }
    }
    return OK;
}

static enum err claims_visit(struct verb *v, const Pb__Setting *setting, void *dns)
{
    const Pb__Tenant *tenant;
    uint64_t id;
    if (setting->claims->n_claims == 0) { /* verb_contest_add */
        return OK;
    }
    TRY(slice_u64(slice_str(setting->name), &id));
    enum err e = verb_tenant_by_id(v, id, &tenant);
    if (e == ERR_NOTFOUND) { /* removed meanwhile */
        return OK;
    }
    TRY(e);
    return claim_rows(v, tenant->name, setting->claims, dns);
}

static enum err claim_list_run(struct verb *v)
{
    const Pb__Tenant *tenant;
    const Pb__DomainClaims *claims;
    SCOPED(config_fini) struct config config = {0};
    SCOPED(verb_zone_dns_close) struct zone_dns dns = {0};
    if (verb_given(v, "check")) {
        TRY(verb_config(v, &config));
        TRY(verb_zone_dns_open(v, &config, &dns));
    }
    if (!verb_is_scoped(v) && !verb_given(v, "tenant")) {
        TRY(verb_setting_list(v, PB__SETTING_KIND__SETTING_CLAIMS, claims_visit, &dns));
        return verb_pending_pages(v, 0, pending_rows, &dns);
    }
    TRY(verb_claimant(v, &tenant));
    TRY(verb_claims_get(v, tenant, &claims));
    TRY(claim_rows(v, tenant->name, claims, &dns));
    return verb_pending_pages(v, tenant->id, pending_rows, &dns);
}

VERB(claim_list) = {
    .name = "claim list",
    .group = GROUP_CUSTOMERS,
    .help = "list the domains that tenants have claimed but whose ownership is not yet proven",
    .params = claim_list_params,
    .rows = verb_claim_cells,
    .forms = FORMS_ALL,
    .run = claim_list_run,
    .route = "GET /v1/domain-claims",
    .role = ROLE_TENANT,
};
