/* Until a claim is proven, nothing shows whether the domain is hosted here. */
#include <stdio.h>

#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/domains/add.h"
#include "deploy/admin/verbs/domains/state.h"
#include "deploy/admin/verbs/domains/zone.h"
#include "deploy/admin/verbs/tenants/claims.h"
#include "deploy/admin/verbs/tenants/owner.h"
#include "deploy/admin/verbs/tenants/pending.h"
#include "deploy/admin/verbs/tenants/yield.h"
#include "proto/base/scope.h"

static const struct verb_param claim_add_params[] = {
    {"domain", PARAM_NEW_DOMAIN, PARAM_SUBJECT | PARAM_UNSCOPED, "Domain to claim for the tenant."},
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
    TRY(verb_require(v, FEATURE_TENANTS));
    TRY(verb_claimant(v, &tenant));
    TRY(verb_claim_domain(v, verb_text(v, "domain"), c->domain));
    snprintf(c->tenant_name, sizeof(c->tenant_name), "%s", tenant->name);
    c->tenant.id = tenant->id;
    c->tenant.name = c->tenant_name;
    c->claim.domain = c->domain;
    c->claim.token = c->token;
    c->state = (struct verb_claim_state){.tenant = c->tenant_name, .claim = &c->claim};
    return OK;
}

/* Sets `checked` of the claim's state. */
static enum err proof_look_up(struct verb *v, struct claiming *c, const char *token, bool *io_found)
{
    SCOPED(config_fini) struct config config = {0};
    SCOPED(verb_zone_dns_close) struct zone_dns dns = {0};
    TRY(verb_config(v, &config));
    TRY(verb_zone_dns_open(v, &config, &dns));
    enum err e = verb_claim_look_up(&dns, c->domain, token, io_found);
    c->state.checked = e == OK;
    if (e != OK) {
        verb_warn_on(v, c->domain, CODED("domain.no_answer error", "DNS gave no answer (%p); try again later"),
                     NESTED_ERR(e));
    }
    return OK;
}

static enum err taken_fail(struct verb *v, const struct claiming *c)
{
    verb_code(v, "domain_taken");
    return verb_fail_on(
        v, ERR_EXISTS, "domain", c->domain,
        CODED("domain.taken", "the domain is already hosted here for another owner; ask your provider to transfer it"));
}

/* ERR_EXISTS: the domain stays with its holder, also if DNS has the records of both. */
static enum err yielding_check(struct verb *v, struct claiming *c, const Pb__HostedDomain *held)
{
    const Pb__Tenant *tenant;
    bool stays = held->state != PB__DOMAIN_STATE__DOMAIN_YIELDING || held->claimant != c->tenant.id;
    if (held->state == PB__DOMAIN_STATE__DOMAIN_PENDING) {
        TRY(proof_look_up(v, c, held->token, &stays));
    }
    if (stays) {
        return taken_fail(v, c);
    }
    TRY(verb_tenant_by_id(v, c->tenant.id, &tenant));
    return verb_room_require(v, DIR_DOMAINS, tenant, 1);
}

/* A storage node may be at the same work, and finishes what is left. The reason of a failure may name the holder's
 * users. */
static enum err pending_take(struct verb *v, struct claiming *c)
{
    struct verb_domain_state held;
    char why[VERB_QUIET_WHY_BYTES];
    TRY(verb_domain_state_read(v, c->domain, &held));
    c->state.granted = held.hosted.tenant == c->tenant.id && !verb_domain_is_pending(&held.hosted);
    if (c->state.granted) {
        return OK;
    }
    TRY(yielding_check(v, c, &held.hosted));
    c->state.granted = verb_yield(v, &held.hosted, c->tenant.id, why) == OK;
    if (!c->state.granted) {
        verb_warn_on(
            v, c->domain,
            CODED("claim.not_released diagnosis",
                  "ownership of the domain is proven, but the domain has not been released yet by the tenant that "
                  "currently has it (%s); try again later"),
            verb_is_scoped(v) ? "another customer had ordered it" : why);
    }
    return OK;
}

static enum err claim_grant(struct verb *v, struct claiming *c, struct verb_transfer *t)
{
    if (t->pending) {
        return pending_take(v, c);
    }
    if (t->exists) {
        return taken_fail(v, c);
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
    TRY(proof_look_up(v, c, c->token, &c->state.found));
    if (!c->state.found) {
        return OK;
    }
    return claim_grant(v, c, t);
}

/* The tenant's own pending domain has its claim with it. */
static enum err own_pursue(struct verb *v, struct claiming *c, struct verb_transfer *t)
{
    struct verb_domain_state s;
    TRY(verb_domain_state_read(v, c->domain, &s));
    c->state.granted = s.hosted.tenant == c->tenant.id && !verb_domain_is_pending(&s.hosted);
    if (c->state.granted) {
        return OK;
    }
    if (s.hosted.tenant != c->tenant.id || s.hosted.state != PB__DOMAIN_STATE__DOMAIN_PENDING) {
        return claim_pursue(v, c, t);
    }
    snprintf(c->token, sizeof(c->token), "%s", s.token);
    c->claim.created_s = verb_pending_claim(&s.hosted).created_s;
    TRY(proof_look_up(v, c, c->token, &c->state.found));
    c->state.granted = c->state.found;
    c->state.pending = !c->state.found;
    return c->state.found ? verb_pending_prove(v, &s.hosted) : OK;
}

/* Also for an earlier run that has ended behind the transfer. */
static enum err grant_finish(struct verb *v, const char *domain)
{
    struct verb_domain_state s;
    bool due;
    TRY(verb_domain_state_read(v, domain, &s));
    if (s.hosted.state == PB__DOMAIN_STATE__DOMAIN_GRANTED) {
        return verb_pending_prove(v, &s.hosted);
    }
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
    if (t.from == c.tenant.id) {
        TRY(own_pursue(v, &c, &t));
    } else {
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
    .group = GROUP_CUSTOMERS,
    .help = "claim a domain for a tenant, and show the TXT record that proves ownership; repeat this once the record "
            "is in DNS to add the domain",
    .params = claim_add_params,
    .fields = verb_claim_cells,
    .forms = FORMS_ALL,
    .run = claim_add_run,
    .route = "POST /v1/domain-claims",
    .role = ROLE_TENANT,
};
