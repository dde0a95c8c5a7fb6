#include "deploy/admin/verbs/tenants/pending.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/domains/add.h"
#include "deploy/admin/verbs/tenants/claims.h"
#include "deploy/admin/verbs/tokens/moves.h"
#include "deploy/admin/verbs/transition/send_rights.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/zone/zone.h"

Pb__DomainClaim verb_pending_claim(const Pb__HostedDomain *d)
{
    Pb__DomainClaim claim = PB__DOMAIN_CLAIM__INIT;
    claim.domain = d->name;
    claim.token = d->token;
    claim.created_s = (int64_t)(d->since_ms / 1000);
    return claim;
}

enum err verb_pending_pages(struct verb *v, uint64_t tenant, verb_domains_visit visit, void *user)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    enum err e = verb_require(v, FEATURE_PENDING_DOMAINS);
    if (e == ERR_UNSUPPORTED) { /* such a cluster has none */
        return OK;
    }
    TRY(e);
    req.tenant = tenant;
    req.pending = true;
    return verb_domains_pages(v, req, visit, user);
}

/* --- the proof --- */

/* What the addition of a domain does for a tenant. Others kept their identities for it while it was not ours to them.
 */
static enum err owner_settle(struct verb *v, const Pb__HostedDomain *d)
{
    const Pb__Tenant owner = {.id = d->tenant, .name = d->tenant_name};
    if (d->tenant == 0) {
        return OK;
    }
    TRY(verb_send_rights_cut(v, d->name, d->tenant));
    return store_optional(verb_claim_drop(v, &owner, d->name));
}

/* The write comes last, so a run that is interrupted leaves the domain among those that a storage node sees to. */
enum err verb_pending_prove(struct verb *v, const Pb__HostedDomain *d)
{
    Pb__OpDomainProve op = PB__OP_DOMAIN_PROVE__INIT;
    if (d->state == PB__DOMAIN_STATE__DOMAIN_YIELDING || d->state == PB__DOMAIN_STATE__DOMAIN_ASIDE) {
        return verb_fail_on(v, ERR_LOCKED, "pending", d->name,
                            CODED("domain.proven_by_other", "another tenant has proven ownership of the domain"));
    }
    TRY(owner_settle(v, d));
    if (d->state == PB__DOMAIN_STATE__DOMAIN_GRANTED) {
        TRY(verb_domain_first_keys(v, d->name));
    }
    op.name = d->name;
    op.generation = d->generation;
    verb_audit(v, d->name, "pending=yes", "pending=no");
    return verb_report(v, verb_directory_call(v, rpc_domain_prove(&op, NULL)), d->name);
}

/* --- a second order --- */

static enum err rival_claim_open(struct verb *v, const char *domain, const char *tenant, struct zone_record *out)
{
    const Pb__Tenant *rival;
    const Pb__DomainClaim *claim;
    bool is_new;
    enum err e = verb_tenant_get(v, tenant, &rival);
    if (e == ERR_NOTFOUND) {
        verb_code(v, "no_tenant");
        return verb_fail_on(v, ERR_INVAL, "tenant", tenant, "%p", NESTED(VERB_NO_TENANT));
    }
    TRY(e);
    e = verb_claim_open(v, rival, domain, &claim, &is_new);
    if (e == ERR_LIMIT) { /* a limit of the tenant's, which is reported */
        TRY(verb_contest_add(v, domain));
    }
    TRY(e);
    return zone_claim_record(domain, claim->token, &v->arena, out);
}

enum err verb_order_refuse(struct verb *v, const char *domain, const char *tenant)
{
    const Pb__HostedDomain *d;
    struct zone_record r = {.name = NULL};
    TRY(verb_domain_owner(v, domain, &d));
    if (tenant == NULL && d->state == PB__DOMAIN_STATE__DOMAIN_PENDING) {
        TRY(verb_contest_add(v, d->name));
    }
    if (tenant == NULL || d->state != PB__DOMAIN_STATE__DOMAIN_PENDING) {
        return verb_move_refuse(v, "domain", domain);
    }
    TRY(rival_claim_open(v, d->name, tenant, &r));
    verb_code(v, "domain_taken");
    return verb_fail_on(v, ERR_EXISTS, "domain", domain,
                        CODED("domain.claimed name value reason",
                              "somebody else has ordered this domain, but has not proven ownership. The tenant for "
                              "which you tried to add "
                              "the domain now has a claim on it, and will get the domain once DNS has the TXT record "
                              "%s with the text %s. %p"),
                        r.name, r.value, NESTED(verb_move_advice(v)));
}

void verb_proven_warn(struct verb *v, const char *domain)
{
    verb_warn_on(
        v, domain,
        CODED("domain.stays_proven option",
              "ownership of the domain is already proven, so it does not become pending again. If the domain's mail "
              "has moved to another server, a provider can set %s"),
        verb_form(v) == FORM_DATA ? "follow_mx" : "--follow-mx");
}
