#include "storage/node/jobs/worker.h"

#include "proto/base/kv_scope.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"
#include "storage/method/method.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/node_rpc.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/requests/facts.h"

#define READ_MS 2000

uint64_t worker_term(const struct worker *w, struct shard_id shard)
{
    uint64_t term;
    if (!volume_leads(w->node->volume, shard, &term) || node_table_restoring(w->cluster->table)) {
        return 0;
    }
    return term;
}

enum err worker_led_prefix(const struct worker *w, struct shard_id shard, uint8_t out_prefix[5])
{
    if (worker_term(w, shard) == 0) {
        return ERR_UNAVAILABLE;
    }
    return volume_state_prefix(w->node->volume, shard, out_prefix);
}

static enum err read_here(const struct worker *w, struct shard_id shard, enum method method, struct slice request,
                          struct arena *arena, struct buf *reply)
{
    struct facts facts = {.node = w->node, .cluster = w->cluster, .writer = w->writer};
    const struct node_info info = facts_info(&facts);
    struct read_context rc = {.shard = shard, .node = &info, .arena = arena, .origin = w->node->origin};
    SCOPED_TXN(t);
    TRY(worker_led_prefix(w, shard, rc.prefix));
    TRY(volume_snapshot(w->node->volume, shard, &t));
    rc.txn = t;
    return storage_method_run(&rc, method, request, reply, reply);
}

static enum err read_remote(const struct worker *w, struct shard_id shard, enum method method, struct slice request,
                            struct buf *reply)
{
    const struct node_id leader = leaders_get(w->cluster->leaders, shard, NULL);
    if (leader.v == 0 || leader.v == w->node->self.v) {
        return ERR_NOT_LEADER;
    }
    struct rpc_call call = {.head = {.method = (uint16_t)method,
                                     .shard = shard,
                                     .request_id = rng_u128(w->node->rng),
                                     .issue_ms = conditions_wall_ms(w->cluster->conditions),
                                     .budget_ms = READ_MS},
                            .meta = request,
                            .timeout_ms = READ_MS};
    enum err e = node_rpc_call(w->cluster->rpc, leader, &call);
    if (e == OK) {
        e = buf_append_slice(reply, call.reply.meta);
    }
    rpc_reply_fini(&call.reply);
    return e;
}

enum err worker_read(const struct worker *w, struct shard_id shard, struct method_call call, struct arena *arena)
{
    SCOPED_BUF(packed, RPC_FRAME_BYTES_MAX);
    SCOPED_BUF(reply, RPC_FRAME_BYTES_MAX);
    if (shard.v >= node_n_shards(w->node)) {
        return ERR_UNAVAILABLE; /* this node has not heard of it yet */
    }
    TRY(pb_pack(call.request, &packed));
    if (worker_term(w, shard) != 0) {
        TRY(read_here(w, shard, call.method, buf_slice(&packed), arena, &reply));
    } else {
        TRY(read_remote(w, shard, call.method, buf_slice(&packed), &reply));
    }
    return pb_unpack_reply(call, buf_slice(&reply), arena);
}
