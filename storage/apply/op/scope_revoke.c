/* OpScopeRevoke: refuses a tenant's requests that are under way. The directory gives the serial for the others.
 * If it is sent a serial, all shards have that one. It stores it too, and its departure ends. */
#include "proto/base/minmax.h"
#include "storage/apply/context/op.h"
#include "storage/directory/departures.h"
#include "storage/directory/revocations.h"
#include "storage/directory/tenants.h"

static enum err scope_revoke_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpScopeRevoke *req = request;
    const uint64_t now_ms = ox->head.entry_ms;
    Pb__OpScopeRevokeResult answer = PB__OP_SCOPE_REVOKE_RESULT__INIT;
    struct dir_serials serials;
    (void)plan;
    ox->changed = true;
    if (ox->head.shard.v != 0) {
        return revocation_put(&ox->store, req->tenant, (struct revocation){req->serial, now_ms + REVOCATION_MS},
                              now_ms);
    }
    TRY(dir_serials_get(&ox->store, &serials));
    if (req->serial != 0) {
        const uint64_t serial = u64_min(req->serial, serials.last); /* a higher one would refuse new requests */
        TRY(revocation_put(&ox->store, req->tenant, (struct revocation){serial, REVOCATION_NO_END}, now_ms));
        return departures_end(&ox->store, req->tenant, req->serial);
    }
    answer.serial = ++serials.last;
    TRY(dir_serials_put(&ox->store, &serials));
    TRY(revocation_put(&ox->store, req->tenant, (struct revocation){answer.serial, REVOCATION_NO_END}, now_ms));
    return pb_pack(&answer.base, result);
}

STORAGE_OP(scope_revoke) = {
    .method = METHOD_SCOPE_REVOKE,
    .level = LEVEL_TENANTS,
    .commit = scope_revoke_commit,
};
