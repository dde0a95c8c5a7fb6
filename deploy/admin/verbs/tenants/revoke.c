#include "deploy/admin/verbs/tenants/revoke.h"

#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/parallel.h"
#include "deploy/admin/verbs/transition/send_rights.h"
#include "storage/directory/departures.h"

#define PAGES_MAX 100

static enum err revocation_make(struct verb *v, uint64_t tenant, Pb__OpScopeRevoke *out)
{
    const Pb__OpScopeRevokeResult *reply = NULL;
    pb__op_scope_revoke__init(out);
    out->tenant = tenant;
    TRY(verb_directory_call(v, rpc_scope_revoke(out, &reply)));
    out->serial = reply->serial;
    return OK;
}

static enum err revocation_send(struct verb *v, size_t i, void *revocation)
{
    return verb_call(v, (struct shard_id){(uint32_t)i + 1}, (struct account_id){0}, rpc_scope_revoke(revocation, NULL));
}

/* The former owner of a domain could add an identity until it lost the domain. A domain's first owner leaves them
 * alone: an operator has made them, and the customer's other domains may follow. */
static enum err departure_ties_cut(struct verb *v, const Pb__HostedDomain *left)
{
    const Pb__HostedDomain *now = NULL;
    if (left->tenant != 0) {
        TRY(store_optional(verb_domain_owner(v, left->name, &now)));
    }
    if (now == NULL || now->tenant == left->tenant) {
        return OK;
    }
    return verb_send_rights_cut(v, left->name, now->tenant);
}

static enum err departure_finish(struct verb *v, const Pb__HostedDomain *left)
{
    Pb__OpScopeRevoke revocation = PB__OP_SCOPE_REVOKE__INIT;
    uint32_t shards;
    revocation.tenant = left->tenant;
    revocation.serial = left->generation;
    TRY(verb_shards(v, &shards));
    TRY(departure_ties_cut(v, left));
    TRY(verb_parallel(v, VERB_CALLERS, shards, revocation_send, &revocation));
    return verb_directory_call(v, rpc_scope_revoke(&revocation, NULL));
}

enum err verb_departures_finish(struct verb *v)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    if (verb_is_scoped(v)) {
        return OK;
    }
    req.departures = true;
    for (int page = 0; page < PAGES_MAX; page++) {
        const Pb__ReadDomainsResult *r;
        enum err e = verb_domains_read(v, &req, &r);
        if (e == ERR_UNSUPPORTED) { /* such a cluster has no tokens */
            return OK;
        }
        TRY(e);
        for (size_t i = 0; i < r->n_domains; i++) {
            TRY(departure_finish(v, r->domains[i]));
        }
        if (r->n_domains < DEPARTURES_PAGE_MAX) {
            return OK;
        }
    }
    return ERR_UNAVAILABLE;
}

enum err verb_former_owner(struct verb *v, const char *domain, uint64_t owner, uint64_t *out)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    const Pb__ReadDomainsResult *r;
    const Pb__HostedDomain *last = NULL;
    req.departures = true;
    enum err e = verb_domains_read(v, &req, &r);
    if (e == ERR_UNSUPPORTED) { /* such a cluster has no tenants */
        return ERR_NOTFOUND;
    }
    TRY(e);
    for (size_t i = 0; i < r->n_domains; i++) {
        const Pb__HostedDomain *d = r->domains[i];
        if (d->tenant != owner && strcmp(d->name, domain) == 0 && (last == NULL || d->generation > last->generation)) {
            last = d;
        }
    }
    if (last == NULL) {
        return ERR_NOTFOUND;
    }
    *out = last->tenant;
    return OK;
}

/* Domains without a tenant are customers by themselves. */
enum err verb_scope_revoke_unless_kept(struct verb *v, const Pb__HostedDomain *left, const char *to,
                                       struct shard_id shard, struct account_id account)
{
    const Pb__HostedDomain *joined;
    Pb__OpScopeRevoke revocation;
    enum err e = verb_require(v, FEATURE_TENANTS);
    if (e == ERR_UNSUPPORTED) { /* such a cluster has no tokens */
        return OK;
    }
    TRY(e);
    TRY(verb_domain_owner(v, to, &joined));
    if (verb_domain_inherits(joined, left->tenant, left->generation) &&
        (left->tenant != 0 || strcmp(left->name, joined->name) == 0)) {
        return OK;
    }
    TRY(revocation_make(v, left->tenant, &revocation));
    return verb_call(v, shard, account, rpc_scope_revoke(&revocation, NULL));
}
