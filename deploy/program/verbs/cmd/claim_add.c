/* Until a claim is proven, nothing shows whether the domain is hosted here. */
#include <stdio.h>

#include "deploy/program/verbs/domains/add.h"
#include "deploy/program/verbs/domains/dkim.h"
#include "deploy/program/verbs/domains/state.h"
#include "deploy/program/verbs/domains/zone.h"
#include "deploy/program/verbs/tenants/claims.h"
#include "deploy/program/verbs/tenants/owner.h"
#include "proto/base/scope.h"

#define CLAIMED_BYTES_MAX (DIR_DOMAIN_BYTES_MAX - 17) /* the record's name has a label more */

static const struct verb_param params[] = {
    {"domain", PARAM_NEW_DOMAIN, PARAM_SUBJECT | PARAM_UNSCOPED, "the domain that the tenant wants"},
    VERB_CLAIM_TENANT_PARAM,
    {NULL},
};

/* The transfer resets the arena, so this has copies of what the result needs. */
struct claiming {
    struct verb_claim_state state;
    Pb__Tenant tenant;
    Pb__DomainClaim claim;
    char tenant_name[DIR_TENANT_NAME_BYTES_MAX + 1];
    char domain[DIR_DOMAIN_BYTES_MAX + 1];
    char token[64];
};

static enum err claiming_open(struct verb *v, struct claiming *c)
{
    const Pb__Tenant *tenant;
    const char *domain;
    TRY(verb_require(v, FEATURE_TENANTS));
    TRY(verb_claimant(v, &tenant));
    if (verb_dns_name(v, verb_text(v, "domain"), &domain) != OK || strlen(domain) > CLAIMED_BYTES_MAX ||
        strchr(domain, '.') == NULL) {
        return verb_fail_on(v, ERR_INVAL, "domain", verb_text(v, "domain"), "DNS can have no record for it");
    }
    for (size_t i = 0; domain[i] != '\0'; i++) {
        c->domain[i] = (char)ascii_lower((uint8_t)domain[i]);
    }
    snprintf(c->tenant_name, sizeof(c->tenant_name), "%s", tenant->name);
    c->tenant.id = tenant->id;
    c->tenant.name = c->tenant_name;
    c->claim.domain = c->domain;
    c->claim.token = c->token;
    c->state = (struct verb_claim_state){.tenant = c->tenant_name, .claim = &c->claim};
    return OK;
}

static enum err proof_look_up(struct verb *v, struct claiming *c)
{
    SCOPED(config_fini) struct config config = {0};
    SCOPED(verb_zone_dns_close) struct zone_dns dns = {0};
    TRY(verb_config(v, &config));
    TRY(verb_zone_dns_open(v, &config, &dns));
    enum err e = verb_claim_look_up(v, &dns, &c->claim, &c->state.found);
    c->state.checked = e == OK;
    if (e != OK) {
        verb_warn_on(v, c->domain, "DNS gave no answer (%s); try again later", err_text(e));
    }
    return OK;
}

static enum err claim_grant(struct verb *v, struct claiming *c, struct verb_transfer *t)
{
    if (t->exists) {
        verb_code(v, "domain_taken");
        return verb_fail_on(v, ERR_EXISTS, "domain", c->domain,
                            "it is hosted here for somebody else; your provider can move it");
    }
    TRY(verb_transfer_plan(v, c->tenant_name, t));
    if (t->to != c->tenant.id) { /* the name is another tenant's by now */
        return ERR_STALE;
    }
    TRY(verb_transfer_run(v, t));
    c->state.granted = true;
    return OK;
}

/* A new claim is not looked up: resolvers would remember that its record is missing. */
static enum err claim_pursue(struct verb *v, struct claiming *c, struct verb_transfer *t)
{
    const Pb__DomainClaim *claim;
    bool is_new;
    TRY(verb_claim_open(v, &c->tenant, c->domain, &claim, &is_new));
    snprintf(c->token, sizeof(c->token), "%s", claim->token);
    c->claim.created_s = claim->created_s;
    if (is_new) {
        verb_created(v);
        return OK;
    }
    TRY(proof_look_up(v, c));
    if (!c->state.found) {
        return OK;
    }
    return claim_grant(v, c, t);
}

/* Also for an earlier run that has ended behind the transfer. */
static enum err grant_finish(struct verb *v, const char *domain)
{
    struct verb_domain_state s;
    bool due;
    TRY(verb_domain_state_read(v, domain, &s));
    TRY(verb_domain_awaits_keys(v, &s.hosted, &due));
    if (!due) {
        return OK;
    }
    return verb_domain_first_keys(v, domain);
}

static enum err claim_add_run(struct verb *v)
{
    struct claiming c = {.tenant = PB__TENANT__INIT, .claim = PB__DOMAIN_CLAIM__INIT};
    struct verb_transfer t;
    TRY(claiming_open(v, &c));
    TRY(verb_transfer_open(v, c.domain, &t));
    c.state.granted = t.from == c.tenant.id;
    if (!c.state.granted) {
        TRY(claim_pursue(v, &c, &t));
    }
    if (c.state.granted) {
        TRY(grant_finish(v, t.domain));
        TRY(store_optional(verb_claim_drop(v, &c.tenant, c.domain)));
    }
    return verb_claim_give(v, &c.state, verb_fields);
}

VERB(claim_add) = {
    .name = "claim add",
    .help = "claim a domain for a tenant, and give the TXT record that proves it; run again, it adds the domain if DNS "
            "has that record",
    .params = params,
    .fields = verb_claim_cells,
    .forms = FORMS_ALL,
    .run = claim_add_run,
    .route = "POST /v1/domain-claims",
    .role = ROLE_TENANT,
};
