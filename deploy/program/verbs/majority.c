/* If the shard has no majority, ctl says so at once instead of waiting. */
#include <stdio.h>

#include "deploy/program/verbs/cluster/nodes.h"

static bool is_member(const Pb__NodeRow *row)
{
    return !row->removed && row->claim.len > 0;
}

static void majority_say(const Pb__ReadMapResult *map)
{
    const char *before = "";
    fprintf(stderr, "pillarbox ctl: there is no majority: of %zu nodes ", verb_members(map));
    for (size_t i = 0; i < map->n_states; i++) {
        if (map->states[i]->down) {
            fprintf(stderr, "%s%llu", before, (unsigned long long)map->states[i]->node);
            before = ", ";
        }
    }
    fprintf(stderr,
            " do not answer node %llu. Start them; if they are lost for good, see `pillarbox ctl cluster recover`\n",
            (unsigned long long)map->node);
}

size_t verb_members(const Pb__ReadMapResult *map)
{
    size_t n = 0;
    for (size_t i = 0; i < map->n_nodes; i++) {
        n += is_member(map->nodes[i]);
    }
    return n;
}

bool verb_no_majority(struct verb *v, struct shard_id shard)
{
    const Pb__ReadMapResult *map;
    if (verb_map(v, &map) != OK || shard.v >= map->n_leaders || map->leaders[shard.v] != 0 ||
        verb_nodes_down(map) * 2 < verb_members(map) || verb_nodes_down(map) == 0) {
        return false;
    }
    majority_say(map);
    return true;
}
