/* The aliases around some planned changes, as they would be afterwards: everything that the growing aliases lead to,
 * and the same customers' aliases that contain them. */
#pragma once

#include "deploy/admin/verbs/aliases/list_limit.h"
#include "proto/base/hmap.h"

struct list_size {
    size_t members;
    size_t aliases;
};

/* One address, in all its spellings. */
struct list_node {
    struct hmap_node by_key;
    const char *key;
    const char *address;
    const Pb__Member *stored;
    struct verb_list_change *change; /* NULL: it stays as it is stored */
    struct list_node **targets;      /* A member has none. */
    size_t n_targets;
    bool queued;   /* It has been looked up, or is about to be. */
    bool affected; /* It is in the graph's list of that name. */

    /* These belong to the code that counts. */
    struct list_size size;
    bool entered;
    size_t walk;
    struct list_node *walk_next;
};

struct list_graph {
    struct arena arena;
    struct hmap nodes;
    struct buf queue;    /* Pointers to the nodes that have yet to be looked up. */
    struct buf affected; /* Pointers to the growing aliases, and to the aliases that contain them. */
    size_t stored_targets;
    size_t walks;
};

/* The graph must be zeroed. It refers to the changes. */
MUST_CHECK enum err list_graph_load(struct verb *v, struct list_graph *g, struct verb_list_change *changes, size_t n);
void list_graph_fini(struct list_graph *g);
/* Returns a node from an array of pointers, or NULL past its end. */
struct list_node *list_node_at(const struct buf *nodes, size_t i);
/* A customer is a tenant, or a domain without a tenant. */
bool list_nodes_share_customer(const struct list_node *a, const struct list_node *b);
