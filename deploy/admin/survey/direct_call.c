#include "deploy/admin/survey/direct_call.h"

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"
#include "storage/method/node_info.h"

#define MAP_MS 1000
#define CALL_MS 2000
#define INFLIGHT_MAX 4

enum err direct_call_open(const char *url, const struct rpc_tls *tls, bool by_ctl, struct rpc_client **out)
{
    const struct rpc_client_config cfg = {
        .url = url, .inflight_max = INFLIGHT_MAX, .tls = tls, .between_nodes = !by_ctl};
    SCOPED_BUF(why, 1024);
    enum err e = rpc_client_open(&cfg, out, &why);
    if (e != OK) {
        log_warn("cluster.seed", "cannot open an RPC connection to the address of a seed or of another node",
                 LOG_STR("url", url), LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
    }
    return e;
}

static enum err reply_unpack(struct method_call call, const struct rpc_reply *reply, struct arena *arena)
{
    TRY(ERR_RECEIVED(reply->head.status));
    enum err e = pb_unpack_reply(call, reply->meta, arena);
    if (e == ERR_INVAL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return e;
}

enum err direct_call(struct rpc_client *c, uint32_t shard, struct method_call call, struct arena *arena)
{
    const uint32_t ms = call.method == METHOD_MAP ? MAP_MS : CALL_MS;
    SCOPED_BUF(meta, DIRECT_MESSAGE_BYTES);
    TRY(pb_pack(call.request, &meta));
    struct rpc_call sent = {.head = {.method = (uint16_t)call.method,
                                     .forward = call.method != METHOD_MAP,
                                     .shard = {shard},
                                     .request_id = rng_u128(rng_system()),
                                     .issue_ms = clock_wall_ms(clock_system()),
                                     .budget_ms = ms},
                            .meta = buf_slice(&meta),
                            .timeout_ms = ms};
    TRY(rpc_client_call(c, &sent));
    enum err e = reply_unpack(call, &sent.reply, arena);
    rpc_reply_fini(&sent.reply);
    return e;
}

enum err direct_call_map(struct rpc_client *c, const Pb__ReadMap *request, struct arena *arena,
                         const Pb__ReadMapResult **out)
{
    const Pb__ReadMapResult *map = NULL;
    TRY(direct_call(c, 0, rpc_map(request, &map), arena));
    bool whole = map->cluster_id.len == sizeof(struct u128) && map->shards != 0 && map->shards <= SHARDS_MAX;
    if (!whole && !(request->survey && map->waiting != NULL)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = map;
    return OK;
}
