/* OpScopeRevoke: the directory gives a new serial, and an account shard refuses the tenant's checks from before it. */
#include "storage/apply/scope_check.h"
#include "storage/directory/tenants.h"

static enum err scope_revoke_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpScopeRevoke *req = request;
    Pb__OpScopeRevokeResult answer = PB__OP_SCOPE_REVOKE_RESULT__INIT;
    struct dir_serials serials;
    (void)plan;
    ox->changed = true;
    if (ox->head.shard.v != 0) {
        return scope_revocation_put(ox, req->tenant, req->serial);
    }
    TRY(dir_serials_get(&ox->store, &serials));
    answer.serial = ++serials.last;
    TRY(dir_serials_put(&ox->store, &serials));
    return pb_pack(&answer.base, result);
}

STORAGE_OP(scope_revoke) = {
    .method = METHOD_SCOPE_REVOKE,
    .level = LEVEL_TENANTS,
    .commit = scope_revoke_commit,
};
