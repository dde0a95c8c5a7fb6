/* The node table as this node's replica of the directory has it, in memory: read again after each turn in which the
 * directory changed, and once a second. Any thread; a look-up holds a mutex for the time of a copy, a refresh reads at
 * most DIR_NODES_ROWS_MAX rows. */
#ifndef STORAGE_NODE_CLUSTER_NODE_TABLE_H
#define STORAGE_NODE_CLUSTER_NODE_TABLE_H

#include "storage/directory/cluster.h"
#include "storage/directory/nodes.h"
#include "storage/node/node_common.h"

#ifdef __cplusplus
extern "C" {
#endif

struct node_table;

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

MUST_CHECK enum err node_table_new(const struct node_common *n, struct node_table **out);
void node_table_free(struct node_table *t);
/* Reads the rows again. What fails is logged, and the table stays as it was. */
void node_table_refresh(struct node_table *t);

/* ERR_NOTFOUND. */
MUST_CHECK enum err node_table_get(struct node_table *t, struct node_id id, struct node_table_row *out);
/* Replaces the row by the one with the next higher id, removed or not. False: there is none. A walk begins with id 0.
 */
bool node_table_next(struct node_table *t, struct node_table_row *io_row);
/* Copies up to max rows, ascending by id, removed ones included; returns how many there are. */
size_t node_table_list(struct node_table *t, struct node_table_row *out, size_t max);
/* Whether this node is the only member: the founder, before others have joined, or the last one. */
bool node_table_is_alone(struct node_table *t);
/* The cluster's settings. */
struct dir_cluster node_table_cluster(struct node_table *t);
/* Its level alone, without a mutex: what this node may propose. */
uint8_t node_table_level(struct node_table *t);
/* Copies what is known of all shards, from the directory on. `out` has room for SHARDS_MAX + 1. */
void node_table_pins(struct node_table *t, struct node_table_pin *out);
/* The same for their plans. */
void node_table_plans(struct node_table *t, struct node_table_plan *out, struct node_table_standbys *out_standbys);
/* Another number after each change. */
uint64_t node_table_generation(struct node_table *t);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_CLUSTER_NODE_TABLE_H */
