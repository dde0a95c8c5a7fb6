/* What `index status` and `index build` share: each node has a full-text index of its own, so they ask every node. */
#pragma once

#include "deploy/admin/verbs/cluster/nodes.h"

/* Outside of the arena, which may be reset. */
struct verb_index {
    struct shard_id shard;
    struct account_id account; /* 0: all users */
    struct verb_node_list nodes;
};

/* Finds the cluster's nodes, and the user of the parameter "address" if that is given. Reports its failure. */
MUST_CHECK enum err verb_index_begin(struct verb *v, struct verb_index *out);
/* Sends a request that names the node. ERR_UNAVAILABLE: the node is down; ERR_UNSUPPORTED: its program is older. */
MUST_CHECK enum err verb_index_call(struct verb *v, const struct verb_node *node, struct method_call call);
/* Says why a node has not done its part. Returns e, which may be OK. */
enum err verb_index_report(struct verb *v, const struct verb_node *node, enum err e);
