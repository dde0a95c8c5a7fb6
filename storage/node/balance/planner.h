/* This module is the planner, which decides which nodes hold each shard and which node leads it (README.md). Its
 * input is the load statistics, the cluster's tables and the time. Its output is a set of changed shard plans, which
 * the caller proposes to the directory.
 *
 * Guarantees: The planner changes nothing in the cluster itself. Repairs are planned before balancing, and also
 * while balancing is stopped. Replicas are balanced only when all nodes that can receive them, and all shards, have
 * reported.
 *
 * Threads: The planner does no I/O and has no lock, so only one thread at a time may call this module.
 *
 * Failures: A round fails only with ERR_NOMEM, and can simply be repeated. The planner's state is kept in memory,
 * and a new leader of the directory shard rebuilds it from the stored plans and new reports. */
#pragma once

#include "storage/directory/growth.h"
#include "storage/node/balance/round.h"

struct planner;

/* Creates a planner, which chooses the nodes and the leader of each shard. A planner may be used only during the one
 * Raft term in which its node leads the directory shard. Returns ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err planner_new(struct planner **out);
void planner_free(struct planner *p);
/* Stores a node's load report. Returns ERR_INVAL if the report is invalid, and ERR_LIMIT if too many nodes have
 * reported. */
MUST_CHECK enum err planner_take_stats(struct planner *p, const Pb__ReadLoadReport *load_stats);
/* Returns the latest load statistics that the planner has received for `shard`. */
const struct shard_load *planner_shard(const struct planner *p, struct shard_id shard);
/* Runs one round of planning the shards' placement, and returns the result in *out, which is valid until the next
 * call. in->table must contain at least one node. It must also reflect the plan changes of the previous round,
 * unless proposing those changes failed. Returns ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err planner_run(struct planner *p, const struct model_input *in, const struct round **out);
/* Chooses nodes and leaders for n_new new shards. On input, the first n_founding elements of the array `io` hold the
 * placement plans of shards that were placed earlier but are not in in->table yet. The plans for the new shards are
 * stored after those elements. If too few nodes are up and have free space, a new plan names fewer nodes than
 * required, or none. The planner avoids nodes that are already the target of many of the shard splits listed in
 * `growth`. Returns ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err planner_place_new(struct planner *p, const struct model_input *in, const struct dir_growth *growth,
                                      size_t n_new, struct node_table_plan *io, size_t n_founding);
