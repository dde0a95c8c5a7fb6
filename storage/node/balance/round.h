/* What a round of the planner has found: the rows to write, and what an operator is told. */
#pragma once

#include "storage/node/balance/model.h"

struct round {
    Pb__OpPlacementSet change; /* to be proposed if it has plans */
    size_t n_begun;
    Pb__BalanceMove **begun; /* the moves of that change */
    Pb__ReadBalanceResult overview;
};

/* In the model's arena. ERR_NOMEM. */
MUST_CHECK enum err round_finish(struct model *m, struct round *out);
/* A view of the row. */
Pb__ShardPlan round_plan_of(struct shard_id shard, struct node_table_plan *row);
