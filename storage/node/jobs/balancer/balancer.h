/* The thread that sends this node's load statistics and, while the node leads the directory, hosts the planner
 * (storage/node/balance) and proposes its rows. It does nothing below LEVEL_PLANS. */
#pragma once

#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/worker.h"

struct balancer;
struct own_location;

/* `requests` as for load_sender_new. */
MUST_CHECK enum err balancer_new(const struct worker *by, struct writer *writer, const uint32_t *requests,
                                 struct own_location *location, struct balancer **out);
MUST_CHECK enum err balancer_start(struct balancer *b);
/* No request comes any more. Those that wait are answered. */
void balancer_stop(struct balancer *b);
void balancer_free(struct balancer *b);

/* --- any thread --- */

/* Takes over a request of LOAD_REPORT or BALANCE. It does not block. */
void balancer_take(struct balancer *b, struct rpc_request *r);

/* As planner_place_new. It may wait for a round of the planner. ERR_UNAVAILABLE: the planner does not run here, or not
 * yet. */
MUST_CHECK enum err balancer_place_new(struct balancer *b, const struct dir_growth *growth, size_t n_new,
                                       struct node_table_plan *io, size_t n_founding);
