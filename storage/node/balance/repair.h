/* The moves that are made also while balancing is stopped. Each shard gets the nodes that it is pinned to, leaves nodes
 * that are removed, draining or away, gets its number of replicas, and is spread over zones and hosts. */
#pragma once

#include "storage/node/balance/model.h"

void repair_shards(struct model *m);
/* Gives an empty shard its nodes, of those that are ready. There may be too few. */
void repair_place_new(struct model *m, struct model_shard *s);
