/* This module runs the gossip protocol (../gossip/README.md), which spreads the shards' leaders, the nodes' health
 * and the cluster's tables. It holds the protocol's lock, sends its MAP requests to other nodes, and answers theirs.
 * leaders.h and conditions.h provide access to the results.
 *
 * Guarantees: A reply is used only if it comes from the expected node of this cluster. Fetched tables reach the node
 * table only when they are complete.
 *
 * Threads: The cluster thread drives the protocol. A mutex protects the gossip state, and is taken after
 * node_table_lock when both are needed.
 *
 * Failures: A request that fails or gets no reply within 2 s counts as unanswered, and the neighbour is asked again
 * at a later tick. */
#pragma once

#include "storage/node/gossip/gossip.h"
#include "storage/node/local/node_common.h"

struct maps;
struct node_rpc;
struct node_table;
struct peers;

MUST_CHECK enum err maps_new(const struct node_common *n, struct node_table *table, struct peers *peers,
                             struct node_rpc *rpc, struct maps **out);
/* Frees `m`, which may be NULL. Call it after node_rpc_close has ended all calls to other nodes. */
void maps_free(struct maps *m);

/* --- Only the cluster thread may call the following functions. --- */

/* Passes this node's current observations, such as its health and the shard leaders that it knows, to the gossip
 * protocol, and schedules a gossip request to each neighbour. Call it once per second. */
void maps_tick(struct maps *m);
/* Processes the gossip replies that have arrived, and sends the gossip requests that are due. */
void maps_run(struct maps *m);
/* Blocks until a gossip reply has arrived for maps_run to process, maps_wake is called, or `ms` milliseconds have
 * passed. */
void maps_wait(struct maps *m, uint64_t ms);

/* --- Any thread may call the following functions. --- */

void maps_wake(struct maps *m);
/* Schedules a fetch of the cluster's node and shard tables from the node `from`. Call it when that node has just
 * changed the directory shard at this node's request, because its tables may then be newer than this node's. */
void maps_expect_tables(struct maps *m, struct node_id from);
/* Fills `out` with the reply to another node's gossip request, by calling gossip_answer with the necessary locks
 * held. */
MUST_CHECK enum err maps_answer(struct maps *m, const Pb__MapSince *since, struct arena *arena, Pb__ReadMapResult *out);
/* Adds the payload sizes of an incoming gossip request (the MAP method) and of its reply to the traffic metrics. */
void maps_count_answered(size_t request_bytes, size_t answer_bytes);
/* Returns whether a node that runs an older version of Pillarbox has reported, in a gossip reply, that this node was
 * removed from the cluster. */
bool maps_say_removed(const struct maps *m);

/* Locks the gossip state, and returns it for a brief read. The caller must take no other lock until it calls
 * maps_unlock. */
const struct gossip *maps_lock(struct maps *m);
void maps_unlock(struct maps *m);
