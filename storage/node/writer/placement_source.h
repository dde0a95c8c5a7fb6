/* This module keeps one thread's private copy of the cluster's tables, in the form that placement.h needs.
 *
 * Guarantees: The copy changes only in placement_source_refresh. The nodes are read last, so a pin or a plan never
 * names a node that appears to be removed merely because it is new.
 *
 * Threads: Each copy belongs to one thread. A refresh briefly takes the node table's mutex.
 *
 * Failures: No function can fail. */
#pragma once

#include "storage/node/writer/placement.h"

/* A copy of the cluster's tables. It must start as all zeros. It is large and mostly unused, so allocate it with
 * mem_sparse. */
struct placement_source {
    /* The tables as placement.h needs them. The pointers in it refer to the arrays below. */
    struct placement_table table;
    struct dir_cluster settings;
    uint64_t generation;
    /* The owner of the copy must set each node's up, steady and ailing fields. */
    struct placement_node nodes[DIR_NODES_ROWS_MAX];
    struct node_table_standbys standbys;
    struct node_table_pin pins[SHARDS_MAX + 1];
    struct node_table_plan plans[SHARDS_MAX + 1];
};

/* Copies the cluster's node and shard tables from `from` into `s` if they have changed since the last call. Returns
 * true if it copied them. */
bool placement_source_refresh(struct placement_source *s, struct node_table *from);
