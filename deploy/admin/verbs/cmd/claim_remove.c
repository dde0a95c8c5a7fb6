#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tenants/claims.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param claim_remove_params[] = {
    {"domain", PARAM_DOMAIN, PARAM_SUBJECT | PARAM_UNSCOPED,
     "Domain that the tenant has claimed, and no longer wants to add."},
    VERB_CLAIM_TENANT_PARAM,
    {NULL},
};

static enum err claim_remove_run(struct verb *v)
{
    const Pb__Tenant *tenant;
    const char *domain;
    TRY(verb_claimant(v, &tenant));
    TRY(verb_domain_new(v, verb_text(v, "domain"), &domain));
    return verb_claim_drop(v, tenant, domain);
}

VERB(claim_remove) = {
    .name = "claim remove",
    .group = GROUP_CUSTOMERS,
    .help = "withdraw a tenant's claim to a domain",
    .params = claim_remove_params,
    .missing = PHRASE("no_claim", "there is no such claim to a domain (see `pillarbox ctl claim list`)"),
    .run = claim_remove_run,
    .route = "DELETE /v1/domain-claims/{domain}",
    .role = ROLE_TENANT,
};
