#include "deploy/admin/verbs/tenants/yield.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/users/rename.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

extern VERB(domain_rename);

struct yielding {
    char aside[DIR_DOMAIN_BYTES_MAX + 1];
    struct verb_principal for_holder;
};

/* A domain that cannot be renamed must not begin to yield, since it takes no mail from then on. */
static enum err yielding_enter(struct verb *v, const Pb__HostedDomain *held, uint64_t claimant, struct yielding *out)
{
    Pb__OpDomainProve op = PB__OP_DOMAIN_PROVE__INIT;
    const Pb__OpDomainProveResult *r = NULL;
    TRY(verb_rename_check_domain(v, held->name));
    op.name = held->name;
    op.generation = held->generation;
    op.claimant = claimant;
    op.aside = (uint32_t)rng_u64(rng_system()) | 1;
    if (held->state == PB__DOMAIN_STATE__DOMAIN_PENDING) {
        verb_audit(v, held->name, "pending=yes", "pending=yields");
    }
    TRY(verb_directory_call(v, rpc_domain_prove(&op, &r)));
    snprintf(out->aside, sizeof(out->aside), "%s", r->aside);
    out->for_holder = (struct verb_principal){.role = ROLE_OPERATOR,
                                              .scope = held->name,
                                              .tenant = held->tenant_name,
                                              .tenant_id = held->tenant,
                                              .serial = r->serial};
    return OK;
}

/* The rename runs for the holder, so storage refuses its writes once the claimant has the domain. Otherwise a run that
 * has fallen behind another would rename the claimant's new users aside. That also fails the check at the end of a run
 * that has succeeded, so the domain's row says whether it has. */
static enum err yielding_run(struct verb_quiet *q, const Pb__HostedDomain *held, uint64_t claimant)
{
    struct yielding y;
    const Pb__HostedDomain *now = NULL;
    TRY(yielding_enter(&q->verb, held, claimant, &y));
    const struct verb_arg args[] = {{"domain", held->name}, {"new_domain", y.aside}, {"no_alias", NULL}};
    q->caller.principal = &y.for_holder;
    (void)verb_run(&q->verb, &verbs_domain_rename, args, sizeof(args) / sizeof(args[0]));
    q->caller.principal = NULL;
    TRY(store_optional(verb_domain_owner(&q->verb, held->name, &now)));
    if (now == NULL) {
        return ERR_NOPARENT;
    }
    if (now->generation == held->generation) {
        return q->verb.reported != OK ? q->verb.reported : ERR_UNAVAILABLE;
    }
    return now->tenant == claimant ? OK : ERR_STALE;
}

enum err verb_yield(struct verb *v, const Pb__HostedDomain *held, uint64_t claimant, char why[VERB_QUIET_WHY_BYTES])
{
    SCOPED(verb_quiet_close) struct verb_quiet q = {.verb = {.url = v->url, .tls = v->tls, .gateways = v->gateways}};
    enum err e = verb_quiet_open(&q, "domain yield", v->caller->host);
    if (e == OK) {
        e = yielding_run(&q, held, claimant);
    }
    snprintf(why, VERB_QUIET_WHY_BYTES, "%s", verb_quiet_why(&q, e));
    return e;
}
