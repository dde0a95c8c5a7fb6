/* This module validates the cluster's tables of nodes and shards, and decodes them into arrays for fast lookup.
 *
 * Guarantees: The result is a complete copy that does not refer to the encoded rows. Rows of kinds that only newer
 * programs know are skipped.
 *
 * Threads: The functions keep no shared state and take no locks. node_table.c protects its current copy with a
 * mutex.
 *
 * Failures: If any row is invalid, decoding fails with ERR_CORRUPT and returns nothing. */
#pragma once

#include "proto/cluster/tables.h"
#include "storage/directory/cluster.h"
#include "storage/directory/nodes.h"

struct node_table_row {
    struct node_id id;
    bool removed;
    bool claimed; /* True if a node has joined the cluster under this id. Always true for node 1. */
    bool draining;
    bool away;
    /* `zone`, `reported_zone` and `host` are hashes of names, computed by node_table_name_hash. */
    uint64_t zone; /* The node's zone, as used for placing replicas. */
    uint64_t reported_zone;
    uint64_t host;
    char peer[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    char rpc[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    char events[DIR_NODE_ADDRESS_BYTES_MAX + 1];
};

/* The nodes and the leader to which an operator has pinned a shard. All zeros means that the shard is not pinned. */
struct node_table_pin {
    uint64_t nodes[DIR_REPLICAS_MAX];
    size_t n;
    uint64_t leader;
};

/* The nodes and the leader that the planner has chosen for a shard (ShardPlan). All zeros means that the shard has
 * no plan. */
struct node_table_plan {
    uint64_t nodes[DIR_REPLICAS_MAX];
    uint32_t n;
    uint32_t reason; /* Why the placement plan last changed, as a MoveReason value. */
    uint64_t leader;
    uint64_t load_moved_ms;
};

/* The nodes that are planned to hold the directory shard's additional, non-voting replicas. */
struct node_table_standbys {
    uint64_t nodes[DIR_DIRECTORY_REPLICAS_MAX];
    size_t n;
};

/* Returns a hash of a zone or host name. Equal names have equal hashes, and the empty name has the hash 0. */
uint64_t node_table_name_hash(const char *name);

struct table_content {
    struct dir_cluster cluster;
    int64_t backup_s;
    struct node_table_standbys standbys;
    size_t n_rows;
    /* The array is sorted by node id, in ascending order. */
    struct node_table_row rows[DIR_NODES_ROWS_MAX];
    struct node_table_pin pins[SHARDS_MAX + 1]; /* `pins` and `plans` are indexed by shard. */
    struct node_table_plan plans[SHARDS_MAX + 1];
};

/* Validates and decodes the tables `from` into a new structure, of which only the used parts occupy memory. Returns
 * ERR_CORRUPT if a row is invalid, and ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err table_content_new(const struct tables *from, struct table_content **out);
void table_content_free(struct table_content *c);
