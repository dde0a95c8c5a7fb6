/* ReadProxyLeases: a frontend takes, renews and gives back the leases of proxied sessions. ERR_LIMIT, ERR_INVAL. */
#include "proto/base/scope.h"
#include "proto/mail/proxy.h"
#include "proto/schema/proxy.pb-c.h"
#include "storage/mailbox/remote.h"
#include "storage/method/proxy_table.h"
#include "storage/method/read.h"

#define ROW_ARENA_BYTES (64 * 1024)

/* ERR_PERM: the account's sessions are not proxied. */
static enum err lease_grant(struct read_context *rc, const Pb__ProxyLease *lease)
{
    struct store s = method_store(rc);
    struct account_id a = {lease->account};
    struct account_row row;
    Pb__Remote *remote;
    SCOPED_ARENA(arena, ROW_ARENA_BYTES);
    TRY(account_get_live(&s, a, &row));
    TRY(remote_get(&s, a, rc->wall_ms, &arena, &remote));
    if (remote == NULL || !remote->remote || remote->frozen) {
        return ERR_PERM;
    }
    return proxy_table_grant(rc->proxies, (struct proxy_account){a, row.secret_version}, lease->id, rc->now_ms);
}

static enum err lease_verdict(struct read_context *rc, const Pb__ProxyLease *lease,
                              Pb__ReadProxyLeasesResult__Verdict *out, uint32_t *out_shard)
{
    struct store s = method_store(rc);
    if (lease->id == 0) {
        return ERR_INVAL;
    }
    enum err e = lease_grant(rc, lease);
    switch ((int)e) {
    case OK:
        *out = PB__READ_PROXY_LEASES_RESULT__VERDICT__GRANTED;
        return OK;
    case ERR_PERM:
    case ERR_STALE:
    case ERR_NOTFOUND:
        *out = PB__READ_PROXY_LEASES_RESULT__VERDICT__REFUSED;
        return OK;
    case ERR_MOVED:
        *out = PB__READ_PROXY_LEASES_RESULT__VERDICT__MOVED;
        return account_moved_to(&s, (struct account_id){lease->account}, out_shard);
    case ERR_UNAVAILABLE: /* the account is just arriving from another shard */
    case ERR_LIMIT:
        *out = PB__READ_PROXY_LEASES_RESULT__VERDICT__UNKNOWN;
        return OK;
    default:
        return e;
    }
}

static enum err proxy_leases_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                 struct buf *attach)
{
    const Pb__ReadProxyLeases *req = (const Pb__ReadProxyLeases *)request;
    Pb__ReadProxyLeasesResult answer = PB__READ_PROXY_LEASES_RESULT__INIT;
    (void)attach;
    if (rc->proxies == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (req->n_wanted > PROXY_LEASES_CALL_MAX || req->n_ended > PROXY_LEASES_CALL_MAX) {
        return ERR_LIMIT;
    }
    answer.n_verdicts = answer.n_shards = req->n_wanted;
    answer.verdicts = arena_calloc(rc->arena, req->n_wanted + 1, sizeof(*answer.verdicts));
    answer.shards = arena_calloc(rc->arena, req->n_wanted + 1, sizeof(*answer.shards));
    if (answer.verdicts == NULL || answer.shards == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < req->n_ended; i++) {
        proxy_table_release(rc->proxies, (struct account_id){req->ended[i]->account}, req->ended[i]->id);
    }
    for (size_t i = 0; i < req->n_wanted; i++) {
        TRY(lease_verdict(rc, req->wanted[i], &answer.verdicts[i], &answer.shards[i]));
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(proxy_leases) = {
    .method = METHOD_PROXY_LEASES,
    .run = proxy_leases_run,
};
