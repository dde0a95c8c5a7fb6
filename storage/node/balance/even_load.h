/* This step of the planner relieves nodes that receive far more requests than the mean. Such a node gives up the
 * leadership of a busy shard and receives a quiet one in exchange, either directly or along a chain of nodes.
 *
 * Guarantees: Every node leads as many shards as before, so nothing has to move back when the load ends. A node must
 * be overloaded for more than a minute before anything moves, and a shard moves for load at most once per hour.
 *
 * Threads: The function only changes the model and the nodes' overload timers, and runs on the planner's thread.
 *
 * Failures: The function fails only if the model's arena is exhausted. An overload that no exchange can reduce is
 * recorded as an obstacle for the operator. */
#pragma once

#include "storage/node/balance/model.h"

/* Plans to relieve overloaded nodes by exchanging the leadership of a busy shard for that of a quiet shard.
 * m->complete must be true, and the shards in the model must already have leaders. Returns ERR_NOMEM if the arena is
 * exhausted. */
MUST_CHECK enum err even_load(struct model *m);
