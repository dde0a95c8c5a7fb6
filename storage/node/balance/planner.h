/* Decides where shards lie and who leads them (README.md). Pure: load statistics, tables and the time go in, and rows
 * come out. One thread at a time. */
#pragma once

#include "storage/directory/growth.h"
#include "storage/node/balance/round.h"

struct planner;

/* A planner lasts as long as its node leads the directory in one term. ERR_NOMEM. */
MUST_CHECK enum err planner_new(struct planner **out);
void planner_free(struct planner *p);
/* Errors of loads_take. */
MUST_CHECK enum err planner_take_stats(struct planner *p, const Pb__ReadLoadReport *load_stats);
/* What was reported of a shard. */
const struct shard_load *planner_shard(const struct planner *p, struct shard_id shard);
/* The table has at least one node. It has the change of the round before, or that has failed. The round is valid until
 * the next call. ERR_NOMEM. */
MUST_CHECK enum err planner_run(struct planner *p, const struct model_input *in, const struct round **out);
/* Nodes and leaders for n_new shards, after the n_founding in `io` that have theirs but are not in the table yet. A
 * shard gets too few nodes, or none, if too few are up and have room. Nodes that many of the splits in `growth` write
 * to are avoided. ERR_NOMEM. */
MUST_CHECK enum err planner_place_new(struct planner *p, const struct model_input *in, const struct dir_growth *growth,
                                      size_t n_new, struct node_table_plan *io, size_t n_founding);
