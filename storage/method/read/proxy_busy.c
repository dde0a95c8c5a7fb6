/* ReadProxyBusy: which frozen accounts may still have a proxied session. ERR_LIMIT. */
#include "proto/base/scope.h"
#include "proto/mail/proxy.h"
#include "proto/schema/proxy.pb-c.h"
#include "storage/mailbox/remote.h"
#include "storage/method/proxy_table.h"
#include "storage/method/read.h"

#define ROW_ARENA_BYTES (64 * 1024)

static enum err account_sort(struct read_context *rc, struct account_id a, Pb__ReadProxyBusyResult *answer)
{
    struct store s = method_store(rc);
    struct account_row row;
    Pb__Remote *remote;
    SCOPED_ARENA(arena, ROW_ARENA_BYTES);
    enum err e = account_get_live(&s, a, &row);
    if (e == ERR_NOTFOUND || e == ERR_MOVED || e == ERR_UNAVAILABLE) {
        answer->elsewhere[answer->n_elsewhere++] = a.v;
        return OK;
    }
    TRY(e);
    TRY(remote_get(&s, a, rc->wall_ms, &arena, &remote));
    if (remote == NULL || !remote->frozen ||
        proxy_table_busy(rc->proxies, rc->shard, (struct proxy_account){a, row.secret_version}, rc->now_ms)) {
        answer->busy[answer->n_busy++] = a.v;
    }
    return OK;
}

static enum err proxy_busy_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                               struct buf *attach)
{
    const Pb__ReadProxyBusy *req = (const Pb__ReadProxyBusy *)request;
    Pb__ReadProxyBusyResult answer = PB__READ_PROXY_BUSY_RESULT__INIT;
    (void)attach;
    if (rc->proxies == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (req->n_accounts > PROXY_LEASES_CALL_MAX) {
        return ERR_LIMIT;
    }
    answer.busy = arena_calloc(rc->arena, req->n_accounts + 1, sizeof(*answer.busy));
    answer.elsewhere = arena_calloc(rc->arena, req->n_accounts + 1, sizeof(*answer.elsewhere));
    if (answer.busy == NULL || answer.elsewhere == NULL) {
        return ERR_NOMEM;
    }
    proxy_table_lead(rc->proxies, rc->shard, rc->term, rc->now_ms); /* the writer may not have noticed the term yet */
    for (size_t i = 0; i < req->n_accounts; i++) {
        TRY(account_sort(rc, (struct account_id){req->accounts[i]}, &answer));
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(proxy_busy) = {
    .method = METHOD_PROXY_BUSY,
    .run = proxy_busy_run,
};
