#include "deploy/program/join/calls.h"

#include "deploy/admin/survey/direct_call.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/schema/op.pb-c.h"
#include "storage/directory/nodes.h"
#include "storage/mailbox/pb.h"

enum err join_cluster_of(struct rpc_client *c, struct node_identity *out)
{
    Pb__ReadMap request = PB__READ_MAP__INIT;
    Pb__MapAbout nothing = PB__MAP_ABOUT__INIT;
    const Pb__ReadMapResult *map;
    SCOPED_ARENA(arena, DIRECT_MAP_BYTES);
    request.about = &nothing;
    TRY(direct_call_map(c, &request, &arena, &map));
    *out = (struct node_identity){.shards = map->shards, .level = LEVEL_FIRST};
    if (map->cluster != NULL && map->cluster->level >= LEVEL_GROWTH) {
        out->level = LEVEL_GROWTH; /* the node opens only the replicas that it gets */
    }
    memcpy(out->cluster.b, map->cluster_id.data, sizeof(out->cluster.b));
    return OK;
}

/* ERR_STALE: the address leads to another cluster by now. */
static enum err join_cluster_check(struct rpc_client *c, const struct node_identity *cluster)
{
    struct node_identity now;
    TRY(join_cluster_of(c, &now));
    if (!u128_eq(&now.cluster, &cluster->cluster)) {
        return ERR_STALE;
    }
    return OK;
}

/* --- the node table --- */

enum err join_claim(struct rpc_client *c, const struct cluster_addresses *self, const struct u128 *token,
                    struct node_identity *io_id)
{
    struct cluster_addresses own = *self;
    Pb__OpNodeClaim op = PB__OP_NODE_CLAIM__INIT;
    const Pb__OpNodeClaimResult *reply = NULL;
    SCOPED_ARENA(arena, DIRECT_MESSAGE_BYTES);
    op.peer = own.peer;
    op.rpc = own.rpc;
    op.events = own.events;
    op.level = LEVEL_NOW;
    op.token = pb_bytes(slice_make(token->b, sizeof(token->b)));
    TRY(direct_call(c, 0, rpc_node_claim(&op, &reply), &arena));
    const uint64_t node = reply->node;
    if (node == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(join_cluster_check(c, io_id)); /* the connection may have been made anew */
    io_id->node.v = node;
    return OK;
}

enum err join_add(struct rpc_client *c, const struct cluster_addresses *self)
{
    struct cluster_addresses own = *self;
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    op.peer = own.peer;
    return direct_call(c, 0, rpc_node_set(&op, NULL), NULL);
}

enum err join_remove(struct rpc_client *c, struct node_id node)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    op.node = node.v;
    op.remove = true;
    return direct_call(c, 0, rpc_node_set(&op, NULL), NULL);
}

/* --- groups --- */

enum err join_group_read(struct rpc_client *c, uint32_t shard, struct join_server out[NODE_GROUP_SERVERS_MAX],
                         size_t *out_n)
{
    Pb__ReadShard request = PB__READ_SHARD__INIT;
    const Pb__ReadShardResult *group = NULL;
    SCOPED_ARENA(arena, DIRECT_MESSAGE_BYTES);
    request.shard = shard;
    TRY(direct_call(c, shard, rpc_shard(&request, &group), &arena));
    if (group->n_servers == 0 || group->n_servers > NODE_GROUP_SERVERS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < group->n_servers; i++) {
        const Pb__ShardServer *s = group->servers[i];
        out[i] = (struct join_server){.node = {s->node}, .voter = s->voter, .down = s->down, .behind = s->behind};
    }
    *out_n = group->n_servers;
    return OK;
}

enum err join_groups_check(struct rpc_client *c, uint32_t shards, struct node_id node,
                           enum err (*check)(const struct join_server *, size_t, struct node_id))
{
    for (uint32_t shard = 0; shard <= shards; shard++) {
        struct join_server servers[NODE_GROUP_SERVERS_MAX];
        size_t n;
        TRY(join_group_read(c, shard, servers, &n));
        TRY(check(servers, n, node));
    }
    return OK;
}
