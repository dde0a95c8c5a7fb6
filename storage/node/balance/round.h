/* This module turns the planner's model into the result of a round: the changed shard plans to propose, and the
 * overview that `ctl balance status` shows.
 *
 * Guarantees: The overview lists at most 2,048 moves, so that it fits into an RPC frame. The result is valid for as
 * long as the model's arena.
 *
 * Threads: The functions do no I/O, and run on the planner's thread.
 *
 * Failures: round_finish fails only if the arena is exhausted. Its result must then not be used. */
#pragma once

#include "storage/node/balance/model.h"

struct round {
    /* The operation that stores the changed placement plans. The caller must propose it if change.n_plans is not 0. */
    Pb__OpPlacementSet change;
    size_t n_begun;
    Pb__BalanceMove **begun; /* The replica moves that begin when the operation in `change` is committed. */
    Pb__ReadBalanceResult overview;
};

/* Builds the result of a planning round from the model `m`, allocating from the model's arena. Returns ERR_NOMEM if
 * the arena is exhausted. */
MUST_CHECK enum err round_finish(struct model *m, struct round *out);
/* Returns the placement plan `row` as a ShardPlan message, which points into `row`. */
Pb__ShardPlan round_plan_of(struct shard_id shard, struct node_table_plan *row);
