/* Linearizable reads (replication/reads/reads.h): a read request waits here until the node is known to lead its shard,
 * then goes to the readers. Of a group that is alone it goes there at once. Any thread. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"

struct linear;
struct readers;

MUST_CHECK enum err linear_new(const struct cluster *c, struct readers *readers, struct linear **out);
/* Answers what waits; nothing goes to the readers any more. */
void linear_stop(struct linear *l);
void linear_free(struct linear *l);
/* Answers by itself, with the leader as hint, what this node cannot serve. */
void linear_submit(struct linear *l, struct rpc_request *r);
/* For a write that apply checks again (propose.h): a majority is asked only before a refusal. */
void linear_submit_unconfirmed(struct linear *l, struct rpc_request *r);
/* A ping or its answer came from another node. */
void linear_frame(struct linear *l, struct node_id from, struct slice frame);
/* On the volume's thread, after each turn: milliseconds until it wants to be called again. */
uint64_t linear_tick(struct linear *l, uint64_t now_ms);
/* Reads that wait. */
uint32_t linear_waiting(const struct linear *l);
