/* This module runs the balancer thread, which sends this node's load statistics to the leader of the directory
 * shard. While this node leads the directory shard, the thread also runs the planner (storage/node/balance) and
 * proposes the shard plans that it produces. It does nothing below LEVEL_PLANS.
 *
 * Guarantees: Each term of leadership has its own planner, and plans are proposed only if this node still leads the
 * directory shard in that term. The reply to a BALANCE request reflects this node's current tables.
 *
 * Threads: The pb-balancer thread blocks on RPC calls and on its proposals. Any thread may queue requests. A mutex
 * protects the planner, which balancer_place_new shares with that thread.
 *
 * Failures: If a round or its proposal fails, a later round decides again. If this node does not lead the directory
 * shard, requests are forwarded or refused with ERR_NOT_LEADER. */
#pragma once

#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/worker.h"

struct balancer;
struct own_location;

/* Creates the balancer without starting its thread. `requests` is an array of request counters, indexed by shard,
 * which other threads increment atomically. */
MUST_CHECK enum err balancer_new(const struct worker *by, struct writer *writer, const uint32_t *requests,
                                 struct own_location *location, struct balancer **out);
MUST_CHECK enum err balancer_start(struct balancer *b);
/* Stops the thread, and answers the requests that are still queued with ERR_UNAVAILABLE. No more requests may
 * arrive. */
void balancer_stop(struct balancer *b);
void balancer_free(struct balancer *b);

/* --- Any thread may call the following functions. --- */

/* Takes ownership of a LOAD_REPORT or BALANCE request, and queues it for the balancer thread. It does not block. */
void balancer_take(struct balancer *b, struct rpc_request *r);

/* Chooses nodes and leaders for new shards by calling planner_place_new. It may block until the planner's current
 * round ends. Returns ERR_UNAVAILABLE if the planner does not run on this node, or has not yet run a round with all
 * current shards. */
MUST_CHECK enum err balancer_place_new(struct balancer *b, const struct dir_growth *growth, size_t n_new,
                                       struct node_table_plan *io, size_t n_founding);
