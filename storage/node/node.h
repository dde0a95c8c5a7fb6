/* A storage node: the thin shell of threads, RPC and queues around the deterministic parts (volume, apply, methods).
 *
 * In: RPC requests. Writes (method <= METHOD_WRITE_MAX) become proposals in the volume's inbox; reads go to the reader
 * pool, which answers from LMDB snapshots. Out: replies, change hints. Threads: one writer a volume, `readers` readers,
 * RPC's own; requests from within the process come on their callers'. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "storage/node/local/node_config.h"

struct node;
struct node_table;

/* Opens or makes the data directory (cluster id, node id; a foreign or newer one, or one that lost its store, is
 * refused), starts serving. Node 1 makes the groups that are missing, as their only voter, until it has made them all
 * once; any other node opens empty replicas, which wait for the groups' leaders. */
MUST_CHECK enum err node_start(const struct node_config *cfg, struct node **out, struct buf *why);
/* Lets other nodes lead, finishes what is in flight, commits, closes. Blocks. */
void node_stop(struct node *n);
/* True while every shard has a leader: this node, ready to serve, or another one that it follows. */
bool node_serves(const struct node *n);
/* True while the next node may stop (readiness.h). Otherwise a line for each reason is appended to why. */
bool node_ready(const struct node *n, struct buf *why);
/* Whether that member does not answer. Any thread. */
bool node_sees_down(const struct node *n, struct node_id member);
/* As readiness_set_scaled_away. */
void node_set_scaled_away(struct node *n, bool any);
/* With zone_follows: the zone that the node reports from now on; it is copied, and passes dir_node_address_check. NULL:
 * it could not be found out, and stays as it is. Any thread. */
void node_set_zone(struct node *n, const char *zone);
/* Appends a line for each thing that an operator should see to though the node is ready: a full disk, a clock that is
 * off, members that are down. */
void node_notes(const struct node *n, struct buf *out);
/* True while this node leads the directory, and that has domains whose proof is to be looked for. Any thread. */
bool node_leads_pending_domains(const struct node *n);
/* The node table as this node has it (cluster/node_table.h): what tests look at. */
struct node_table *node_members(struct node *n);
