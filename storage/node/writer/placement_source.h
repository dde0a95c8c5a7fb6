/* One thread's copy of the cluster's tables, in the form that placement takes. */
#pragma once

#include "storage/node/writer/placement.h"

/* All zero at first. It is large, and mostly unused: its memory comes from mem_sparse. */
struct placement_source {
    struct placement_table table; /* points to what follows */
    struct dir_cluster settings;
    uint64_t generation;
    struct placement_node nodes[DIR_NODES_ROWS_MAX]; /* up, steady and ailing are for the owner to set */
    struct node_table_standbys standbys;
    struct node_table_pin pins[SHARDS_MAX + 1];
    struct node_table_plan plans[SHARDS_MAX + 1];
};

/* Copies the tables if they have changed, and says whether they have. */
bool placement_source_refresh(struct placement_source *s, struct node_table *from);
