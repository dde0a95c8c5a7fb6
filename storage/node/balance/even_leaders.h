/* Gives each shard a leader, and all nodes as many shards to lead, as far as their replicas and the pins allow. Nodes
 * that are down keep their share, so a restart changes no plan. */
#pragma once

#include "storage/node/balance/model.h"

/* After model_leaders_count: for the shards that have none. */
void even_leaders_fill(struct model *m);
/* ERR_NOMEM. */
MUST_CHECK enum err even_leaders(struct model *m);
