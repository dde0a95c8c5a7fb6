/* Runs the gossip protocol for maps and tables (../gossip/README.md): its lock, its calls to other nodes, and its
 * answers to theirs. leaders.h and conditions.h give what it knows. */
#pragma once

#include "storage/node/gossip/gossip.h"
#include "storage/node/local/node_common.h"

struct maps;
struct node_rpc;
struct node_table;
struct peers;

MUST_CHECK enum err maps_new(const struct node_common *n, struct node_table *table, struct peers *peers,
                             struct node_rpc *rpc, struct maps **out);
/* The calls to other nodes have ended (node_rpc_close). */
void maps_free(struct maps *m);

/* --- the cluster's thread --- */

/* Once a second. */
void maps_tick(struct maps *m);
/* Takes the answers that have come, and sends the requests that are due. */
void maps_run(struct maps *m);
/* Returns when maps_run has something to do, after maps_wake, or after that time. */
void maps_wait(struct maps *m, uint64_t ms);

/* --- any thread --- */

void maps_wake(struct maps *m);
/* The node has just changed the directory at this one's request, so its tables may be newer. */
void maps_expect_tables(struct maps *m, struct node_id from);
/* As gossip_answer. */
MUST_CHECK enum err maps_answer(struct maps *m, const Pb__MapSince *since, struct arena *arena, Pb__ReadMapResult *out);
/* Counts a MAP request that has come, and its answer, by their payloads. */
void maps_count_answered(size_t request_bytes, size_t answer_bytes);
/* Whether an older program's map has said that this node was removed. */
bool maps_say_removed(const struct maps *m);

/* For a short look. No other lock is taken until maps_unlock. */
const struct gossip *maps_lock(struct maps *m);
void maps_unlock(struct maps *m);
