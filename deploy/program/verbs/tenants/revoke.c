#include "deploy/program/verbs/tenants/revoke.h"

#include "deploy/program/verbs/parallel.h"
#include "deploy/program/verbs/tenants/tenant.h"
#include "storage/mailbox/key.h"

static enum err revocation_make(struct verb *v, uint64_t tenant, Pb__OpScopeRevoke *out)
{
    ProtobufCMessage *reply = NULL;
    pb__op_scope_revoke__init(out);
    out->tenant = tenant;
    TRY(verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_SCOPE_REVOKE, &out->base, &reply));
    out->serial = ((const Pb__OpScopeRevokeResult *)(const void *)reply)->serial;
    return OK;
}

static enum err revocation_send(struct verb *v, size_t i, void *revocation)
{
    return verb_call(v, (struct shard_id){(uint32_t)i + 1}, (struct account_id){0}, METHOD_SCOPE_REVOKE, revocation,
                     NULL);
}

enum err verb_scope_revoke(struct verb *v, uint64_t tenant)
{
    Pb__OpScopeRevoke revocation;
    uint32_t shards;
    TRY(revocation_make(v, tenant, &revocation));
    TRY(verb_shards(v, &shards));
    return verb_parallel(v, VERB_CALLERS, shards, revocation_send, &revocation);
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
    if (account.v == 0) {
        return verb_scope_revoke(v, left->tenant);
    }
    TRY(revocation_make(v, left->tenant, &revocation));
    return verb_call(v, shard, account, METHOD_SCOPE_REVOKE, &revocation.base, NULL);
}

enum err verb_scope_revoke_renamed(struct verb *v, const char *from, const char *to, struct shard_id shard,
                                   struct account_id account)
{
    const Pb__HostedDomain *left;
    enum err e = verb_domain_owner(v, from, &left);
    if (e != OK) {
        return store_optional(e); /* a repeated rename may find it gone */
    }
    return verb_scope_revoke_unless_kept(v, left, to, shard, account);
}
