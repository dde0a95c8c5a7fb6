/* The calls of a node to a cluster that it is not part of. All of them block. A member passes them on to the shard's
 * leader. They are operations of the first level, so nodes of every version take them. */
#pragma once

#include "deploy/config/node_keys.h"
#include "deploy/program/join/plan.h"
#include "proto/rpc/client.h"
#include "storage/method/node_info.h"
#include "storage/node/local/node_dir.h"

/* The cluster and its number of shards; the node is 0. */
MUST_CHECK enum err join_cluster_of(struct rpc_client *c, struct node_identity *out);

/* Sets io_id->node. Errors as of storage/apply/op/node_claim.c; ERR_PERM: this is no node's certificate. */
MUST_CHECK enum err join_claim(struct rpc_client *c, const struct cluster_addresses *self, const struct u128 *token,
                               struct node_identity *io_id);
MUST_CHECK enum err join_add(struct rpc_client *c, const struct cluster_addresses *self);
/* By id, so that a request that comes late cannot remove the node's successor. */
MUST_CHECK enum err join_remove(struct rpc_client *c, struct node_id node);
/* As the shard's leader has it. */
MUST_CHECK enum err join_group_read(struct rpc_client *c, uint32_t shard,
                                    struct join_server out[NODE_GROUP_SERVERS_MAX], size_t *out_n);
/* The first error of `check` (plan.h) or of a shard's leader, over the directory and so many shards. */
MUST_CHECK enum err join_groups_check(struct rpc_client *c, uint32_t shards, struct node_id node,
                                      enum err (*check)(const struct join_server *, size_t, struct node_id));
