/* What the verbs `scrub ...` share: the nodes that they concern, and the status that they show. */
#pragma once

#include "deploy/admin/verbs/cluster/damage.h"

#define VERB_SCRUB_NODE_PARAM                                                                                          \
    {                                                                                                                  \
        "node", PARAM_NUMBER, PARAM_POSITION,                                                                          \
            "ID of the node that the command applies to. If omitted, the command applies to all nodes.",               \
            .check = verb_node_check                                                                                   \
    }

/* All members, or the one that the parameter "node" names. Reports its failure. */
MUST_CHECK enum err verb_scrub_nodes(struct verb *v, struct verb_node_list *out);

extern const struct verb_cell verb_scrub_cells[];
/* Gives the whole result. Fails, and has said why, if a node does not answer or something is not repaired. */
MUST_CHECK enum err verb_scrub_status(struct verb *v, const struct verb_node_list *nodes);
