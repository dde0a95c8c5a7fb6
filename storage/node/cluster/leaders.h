/* What other nodes say in their maps, which this node asks for once a second. A map says who leads which shards. Of
 * groups that this node has left, or has not joined yet, it learns the leader in no other way. It needs the leaders for
 * requests that it forwards, for handoffs and for its own MAP. A map also says which level the node's program knows,
 * and in what condition the node is (conditions.h). */
#ifndef STORAGE_NODE_CLUSTER_LEADERS_H
#define STORAGE_NODE_CLUSTER_LEADERS_H

#include "storage/node/node_common.h"

#ifdef __cplusplus
extern "C" {
#endif

struct conditions;
struct leaders;
struct node_rpc;
struct node_table;

MUST_CHECK enum err leaders_new(const struct node_common *n, struct node_table *table, struct node_rpc *rpc,
                                struct conditions *conditions, struct leaders **out);
/* The calls to other nodes have ended (node_rpc_close). */
void leaders_free(struct leaders *l);
/* The chores thread, once a second. */
void leaders_tick(struct leaders *l);
/* The leader as this node's replica knows it, else as another node said within the last seconds; 0: not known. Any
 * thread. *out_term (may be NULL): of which term that is, at least the latest that this node has seen. */
struct node_id leaders_get(struct leaders *l, struct shard_id shard, uint64_t *out_term);
/* Whether some map has said that this node was removed. Its own replica may never hear of that. Any thread. */
bool leaders_say_removed(const struct leaders *l);
/* What another node's program knows, as it said within the last seconds; 0: not heard. Any thread. */
uint8_t leaders_level(struct leaders *l, struct node_id node);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_CLUSTER_LEADERS_H */
