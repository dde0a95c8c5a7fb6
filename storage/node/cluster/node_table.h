/* This module keeps the cluster's tables of nodes and shards in memory. At startup they are read from the file
 * `node.tables`. Later they come from this node's replica of the directory shard or from other nodes (maps.h),
 * whichever has the newer version.
 *
 * Guarantees: The tables never return to an earlier version, and the feature level never decreases. Each lookup sees
 * one consistent version, but the tables can change between two lookups.
 *
 * Threads: The writer thread refreshes the tables from the replica, and the cluster thread installs fetched tables
 * and writes the file. Any thread may look up values. A lookup holds a mutex only while it copies its result.
 *
 * Failures: If an update fails, the error is logged and the previous tables stay in use until a retry succeeds. A
 * damaged `node.tables` is ignored, and the tables are fetched again. A failure to write the file does not prevent
 * the use of new tables. */
#pragma once

#include "storage/node/cluster/table_content.h"
#include "storage/node/local/node_common.h"

struct node_table;

/* Loads the cluster's node and shard tables from the file `node.tables` and from the local replica of the directory
 * shard. `level` is the feature level that the file `node.id` records, and node_table_level never returns a lower
 * one. Returns ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err node_table_new(const struct node_common *n, uint8_t level, struct node_table **out);
void node_table_free(struct node_table *t);

/* --- Only the writer thread may call the following functions, between calls to volume_turn. --- */

/* Updates the in-memory node and shard tables after the local replica of the directory shard has changed. Pass true
 * for rows_too if node or shard rows may have changed, that is, after a write without METHOD_TRAIT_KEEPS_TABLES. If it
 * is false, the function reads only a few rows, and reloads the rest only if those few have changed. A failure is
 * logged, and leaves the tables unchanged. */
void node_table_refresh(struct node_table *t, bool rows_too);
/* Returns whether the last node_table_refresh failed at least a second ago, and should be repeated. */
bool node_table_retry_is_due(const struct node_table *t, uint64_t now_ms);

/* --- Only the cluster thread may call the following functions. --- */

/* Installs the node and shard tables `fresh`, which were fetched from another node, if they are newer than the
 * current tables. It first tries to write them durably to the file `node.tables`. The contents of `fresh` are freed
 * in every case. */
void node_table_take(struct node_table *t, struct tables *fresh, uint64_t version);
/* Writes the in-memory node and shard tables to the file `node.tables` if they are newer than the file. A
 * single-node cluster needs no such file, and neither does a cluster whose feature level is below LEVEL_MANY_NODES. */
void node_table_save(struct node_table *t);

/* --- Any thread may call the following functions. --- */

/* Locks the node and shard tables, and returns their rows in the encoded form that nodes exchange. The caller must
 * not wait for the writer thread until it has called node_table_unlock. */
struct tables *node_table_lock(struct node_table *t);
void node_table_unlock(struct node_table *t);

/* Decodes the node rows, including the names of zones and hosts, and the cluster's settings into `out`, allocating
 * from the arena `a`. */
MUST_CHECK enum err node_table_unpack(struct node_table *t, struct arena *a, Pb__ReadMapResult *out);
/* Copies the row of the node `id` to *out. Returns ERR_NOTFOUND if the table has no such row. */
MUST_CHECK enum err node_table_get(struct node_table *t, struct node_id id, struct node_table_row *out);
/* Replaces *io_row with the row that has the next higher node id, including rows of removed nodes. Returns false if
 * there is none. To iterate over all rows, start with id 0. */
bool node_table_next(struct node_table *t, struct node_table_row *io_row);
/* Copies up to `max` rows to `out` in ascending order of id, including those of removed nodes. Returns the total
 * number of rows, which may exceed `max`. */
size_t node_table_list(struct node_table *t, struct node_table_row *out, size_t max);
/* Returns whether this node is the cluster's only member, either because no other node has joined yet or because all
 * others were removed. */
bool node_table_is_alone(struct node_table *t);
/* Returns a copy of the cluster-wide settings. */
struct dir_cluster node_table_cluster(struct node_table *t);
/* Returns the time up to which the last scheduled backup is complete, in Unix seconds, or 0 if there has been no
 * such backup. */
int64_t node_table_backup_s(struct node_table *t);
/* Returns the cluster's feature level, which limits the operations that this node may propose. It takes no lock. */
uint8_t node_table_level(struct node_table *t);
/* Returns whether a backup is being restored into the cluster. It takes no lock. */
bool node_table_restoring(struct node_table *t);
/* Returns whether the cluster is a standby site in a failover drill, during which it sends no mail. It takes no
 * lock. */
bool node_table_is_drill(struct node_table *t);
/* Copies each shard's pin (the nodes and the leader that an operator has fixed for the shard) to `out`, including
 * the directory shard's. `out` is indexed by shard and must have SHARDS_MAX + 1 elements. */
void node_table_pins(struct node_table *t, struct node_table_pin *out);
/* Copies each shard's placement plan (the nodes and the leader that it should have) to `out`, including the
 * directory shard's. `out` is indexed by shard and must have SHARDS_MAX + 1 elements. Copies the list of nodes for
 * the directory shard's non-voting replicas to *out_standbys. */
void node_table_plans(struct node_table *t, struct node_table_plan *out, struct node_table_standbys *out_standbys);
/* Stores in `out` the ids of the other nodes that are planned to hold a replica of at least one of this node's
 * shards, and returns their number. */
size_t node_table_partners(struct node_table *t, uint64_t out[DIR_NODES_ROWS_MAX]);
/* Returns a counter that increases whenever the nodes, the shards' pinned or planned placement, or the cluster's
 * settings change. */
uint64_t node_table_generation(struct node_table *t);
