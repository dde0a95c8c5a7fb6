/* The cluster's tables as a node uses them: checked, and unpacked into arrays. */
#pragma once

#include "proto/cluster/tables.h"
#include "storage/directory/cluster.h"
#include "storage/directory/nodes.h"

struct node_table_row {
    struct node_id id;
    bool removed;
    bool claimed; /* a data directory has it; always so for node 1 */
    bool draining;
    bool away;
    /* As node_table_name_hash gives them. */
    uint64_t zone; /* the one that counts */
    uint64_t reported_zone;
    uint64_t host;
    char peer[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    char rpc[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    char events[DIR_NODE_ADDRESS_BYTES_MAX + 1];
};

/* Where a shard is pinned; all zero: nowhere. */
struct node_table_pin {
    uint64_t nodes[DIR_REPLICAS_MAX];
    size_t n;
    uint64_t leader;
};

/* Where the planner wants a shard (ShardPlan); all zero: it has no plan. */
struct node_table_plan {
    uint64_t nodes[DIR_REPLICAS_MAX];
    uint32_t n;
    uint32_t reason; /* a MoveReason */
    uint64_t leader;
    uint64_t load_moved_ms;
};

/* Of the directory's plan. */
struct node_table_standbys {
    uint64_t nodes[DIR_DIRECTORY_REPLICAS_MAX];
    size_t n;
};

/* Of a zone or host: equal for equal names, and 0 for the empty one. */
uint64_t node_table_name_hash(const char *name);

struct table_content {
    struct dir_cluster cluster;
    int64_t backup_s;
    struct node_table_standbys standbys;
    size_t n_rows;
    struct node_table_row rows[DIR_NODES_ROWS_MAX]; /* ascending by id */
    struct node_table_pin pins[SHARDS_MAX + 1];     /* by shard */
    struct node_table_plan plans[SHARDS_MAX + 1];
};

/* Only what is used takes memory. ERR_CORRUPT, ERR_NOMEM. */
MUST_CHECK enum err table_content_new(const struct tables *from, struct table_content **out);
void table_content_free(struct table_content *c);
