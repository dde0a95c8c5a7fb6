/* The cluster's tables of nodes and shards, in memory. They come from this node's replica of the directory or from
 * other nodes (maps.h), whichever has the later version, and at the start from the file node.tables. They never go back
 * to an earlier version. A look-up holds a mutex for the time of a copy. */
#pragma once

#include "storage/node/cluster/table_content.h"
#include "storage/node/local/node_common.h"

struct node_table;

/* Reads the file and the replica. level: node.id's, below which node_table_level does not go. */
MUST_CHECK enum err node_table_new(const struct node_common *n, uint8_t level, struct node_table **out);
void node_table_free(struct node_table *t);

/* --- the volume's thread, between turns, with all commits published --- */

/* After the replica has changed. Without rows_too (dir_tables_may_change) only a few rows are read. What fails is
 * logged, and the tables stay as they were. */
void node_table_refresh(struct node_table *t, bool rows_too);
bool node_table_retry_is_due(const struct node_table *t, uint64_t now_ms);

/* --- the cluster's thread --- */

/* Takes tables that were fetched, if they are newer, after it has flushed them to the file. Frees them. */
void node_table_take(struct node_table *t, struct tables *fresh, uint64_t version);
/* Writes the file if it is behind. */
void node_table_save(struct node_table *t);

/* --- any thread --- */

/* The rows as they travel. The holder must not wait for the volume's thread. */
struct tables *node_table_lock(struct node_table *t);
void node_table_unlock(struct node_table *t);

/* Unpacks the node table, with the names of zones and hosts, and the settings into the arena. */
MUST_CHECK enum err node_table_unpack(struct node_table *t, struct arena *a, Pb__ReadMapResult *out);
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
/* Up to when the last scheduled backup reaches; 0: there was none. */
int64_t node_table_backup_s(struct node_table *t);
/* The cluster's level alone, without a mutex: what this node may propose. */
uint8_t node_table_level(struct node_table *t);
/* Likewise whether a backup is being restored into it. */
bool node_table_restoring(struct node_table *t);
/* And whether it is a standby site in a drill, which sends no mail. */
bool node_table_is_drill(struct node_table *t);
/* Copies what is known of all shards, from the directory on. `out` has room for SHARDS_MAX + 1. */
void node_table_pins(struct node_table *t, struct node_table_pin *out);
/* The same for their plans. */
void node_table_plans(struct node_table *t, struct node_table_plan *out, struct node_table_standbys *out_standbys);
/* The other nodes that are planned for a shard together with this one; returns how many. */
size_t node_table_partners(struct node_table *t, uint64_t out[DIR_NODES_ROWS_MAX]);
/* Another number after each change. */
uint64_t node_table_generation(struct node_table *t);
