#include "storage/node/cluster/cluster.h"

#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/left_replicas.h"
#include "storage/node/cluster/node_rpc.h"

enum err cluster_open(struct cluster *c, const struct node_config *cfg)
{
    TRY(node_rpc_open(c->node, c->table, c->peers, cfg, &c->rpc));
    TRY(conditions_new(c->node, c->table, c->peers, &c->conditions));
    TRY(leaders_new(c->node, c->table, c->rpc, c->conditions, &c->leaders));
    return left_replicas_new(c->node, c->table, c->rpc, c->leaders, &c->left_replicas);
}

/* The calls end first: their callbacks use the rest. */
void cluster_close(struct cluster *c)
{
    node_rpc_close(c->rpc);
    left_replicas_free(c->left_replicas);
    leaders_free(c->leaders);
    conditions_free(c->conditions);
}

void cluster_tick(const struct cluster *c)
{
    node_rpc_follow_table(c->rpc);
    leaders_tick(c->leaders);
    conditions_tick(c->conditions);
    left_replicas_tick(c->left_replicas);
}
