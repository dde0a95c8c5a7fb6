/* This module starts and stops a storage node. A node supplies the threads, RPC and queues around the deterministic
 * code, which consists of replication, the state machine that applies log entries, and the read methods. It receives
 * RPC requests, sends replies, and notifies frontends of changed accounts. Write requests become Raft proposals, and
 * read requests are answered from LMDB snapshots.
 *
 * Guarantees: Components start in dependency order and stop in reverse order. The RPC server accepts requests only
 * after every component that a request can reach has been created.
 *
 * Threads: A node runs one writer thread, node_config.readers reader threads, the RPC threads and the background
 * threads that README.md lists. A request from within the process arrives on its caller's thread. node_start and
 * node_stop block. Any thread may call the other functions between those two.
 *
 * Failures: If node_start fails, it stops the components that it had started, and the caller has nothing to free. It
 * refuses a data directory that belongs to another node, needs a newer version of Pillarbox, or has lost its store. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "storage/node/local/node_config.h"

struct node;
struct node_table;

/* Opens or creates the data directory, and starts serving. Node 1 creates the shards' Raft groups, with itself as
 * the only voter. It creates missing groups at each start only until all of them have existed once. Any other node
 * opens empty replicas, which wait for the groups' leaders. Returns an error, and describes it in `why`, if the
 * directory holds another node's store, needs a newer version of Pillarbox or has lost its store, or if a component
 * cannot start. */
MUST_CHECK enum err node_start(const struct node_config *cfg, struct node **out, struct buf *why);
/* Transfers leadership to other nodes, completes and commits the pending requests, closes the store, and frees the
 * node. Blocks until all of that is done. */
void node_stop(struct node *n);
/* Returns true while every shard has a leader: either this node, ready to serve, or another node that this node
 * knows of. */
bool node_serves(const struct node *n);
/* Returns true if this node is ready, which means that another node may be stopped safely (readiness.h). Otherwise
 * appends one line for each reason to `why`. */
bool node_ready(const struct node *n, struct buf *why);
/* Returns whether this node considers the cluster member `member` to be down. Any thread may call it. */
bool node_sees_down(const struct node *n, struct node_id member);
/* Records whether any cluster member no longer has a Kubernetes pod. See readiness_set_scaled_away. */
void node_set_scaled_away(struct node *n, bool any);
/* Sets the zone that the node reports from now on, if node_config.zone_follows is set. `zone` is copied, and must
 * pass dir_node_address_check. Pass NULL if the zone could not be determined, which leaves the current zone
 * unchanged. Any thread may call it. */
void node_set_zone(struct node *n, const char *zone);
/* Appends to `out` one line for each problem that needs an operator's attention even though the node may be ready: a
 * full disk, a wrong clock, members that are down, or damage in the store. */
void node_notes(const struct node *n, struct buf *out);
/* Returns true if this node leads the directory shard and the directory has pending domains, whose ownership still
 * has to be verified in DNS. Any thread may call it. */
bool node_leads_pending_domains(const struct node *n);
/* Returns this node's copy of the node table (cluster/node_table.h). Tests use it to inspect the cluster's
 * membership. */
struct node_table *node_members(struct node *n);
