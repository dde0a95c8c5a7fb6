#include "deploy/admin/verbs/calls/outage.h"

#include <inttypes.h>

#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/text.h"
#include "proto/rpc/method.h"

#define RESTORED_MS 1000 /* for the map to say that a restore has ended */

static enum err down_describe(const void *of, struct buf *out)
{
    const Pb__ReadMapResult *map = of;
    for (size_t i = 0; i < map->n_states; i++) {
        if (map->states[i]->down) {
            TRY(buf_printf(out, "%s%" PRIu64, out->len > 0 ? ", " : "", map->states[i]->node));
        }
    }
    return OK;
}

bool verb_outage_of_majority(struct verb *v, const Pb__ReadMapResult *map, struct shard_id shard)
{
    if (shard.v >= map->n_leaders || map->leaders[shard.v] != 0 || verb_nodes_down(map) == 0 ||
        verb_nodes_down(map) * 2 < verb_members(map)) {
        return false;
    }
    const char *down = verb_text_of(&v->arena, down_describe, map);
    verb_warn_plain(
        v,
        CODED("cluster.no_majority nodes down node",
              "there is no majority: the cluster has %zu nodes, and the following do not answer: %s (as seen "
              "from node %" PRIu64
              "). Start those nodes; if they are permanently lost, see `pillarbox ctl cluster recover`"),
        verb_members(map), down != NULL ? down : "some", map->node);
    return true;
}

bool verb_outage_of_restore(struct verb *v, const Pb__ReadMapResult *map, enum method method, uint64_t waited_ms)
{
    if (waited_ms < RESTORED_MS || method_has(method, METHOD_TRAIT_DURING_RESTORE) || !verb_is_restoring(map)) {
        return false;
    }
    verb_warn_plain(v, CODED("cluster.closed state _", "the cluster %s, and serves no users%s"), verb_closed_text(map),
                    verb_failover(map) == PB__FAILOVER_STATE__FAILOVER_NONE ? " until the restore has finished" : "");
    return true;
}
