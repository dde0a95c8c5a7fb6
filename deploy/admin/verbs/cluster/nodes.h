/* The node table, as verbs change it. */
#pragma once

#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/verb.h"
#include "storage/directory/nodes.h"

/* The leaders hear of a drain with a delay, and may give the node replicas until then. */
#define VERB_DRAIN_HEARD_MS 3000

/* The members, for verbs that ask each of them. Outside of the arena, which may be reset. */
struct verb_node_list {
    size_t n;
    struct verb_node {
        uint64_t id;
        bool down;
    } at[DIR_NODES_LIVE_MAX];
};
MUST_CHECK enum err verb_node_list(struct verb *v, struct verb_node_list *out);

/* The `check` of a node's id. */
MUST_CHECK enum err verb_node_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_node);
/* Sends a change of a row, with its words for the audit log. out_reply may be NULL. */
MUST_CHECK enum err verb_node_write(struct verb *v, const Pb__OpNodeSet *op, const Pb__OpNodeSetResult **out_reply);
/* The same for the node that the parameter "node" names. Reports a refusal. */
MUST_CHECK enum err verb_node_set(struct verb *v, Pb__OpNodeSet *op);
/* The number of shards that the node has a replica of. The directory's standby does not count, as it holds no mail and
 * no vote. */
MUST_CHECK enum err verb_node_holds(struct verb *v, uint64_t node, uint32_t *out_shards);
