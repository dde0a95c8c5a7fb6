#include "storage/node/cluster/leaders.h"

#include "proto/base/mem.h"
#include "storage/node/cluster/maps.h"

struct leaders {
    const struct node_common *node;
    struct maps *maps;
};

enum err leaders_new(const struct node_common *n, struct maps *maps, struct leaders **out)
{
    struct leaders *l = mem_zalloc(sizeof(*l));
    TRY_ALLOC(l);
    *l = (struct leaders){n, maps};
    *out = l;
    return OK;
}

void leaders_free(struct leaders *l)
{
    mem_free(l);
}

struct node_id leaders_get(struct leaders *l, struct shard_id shard, uint64_t *out_term)
{
    const struct node_common *n = l->node;
    struct node_id leader = volume_leader(n->volume, shard);
    uint64_t term = volume_term(n->volume, shard);
    if (leader.v == 0) {
        uint64_t heard_term;
        const struct node_id heard = gossip_leader(maps_lock(l->maps), shard, &heard_term);
        maps_unlock(l->maps);
        /* The terms are not compared. A replica that was removed from its group during an election keeps raising its
         * own term, and the group may never reach that term. */
        if (heard.v != 0 && heard.v != n->self.v) {
            leader = heard;
            term = heard_term;
        }
    }
    if (out_term != NULL) {
        *out_term = term;
    }
    return leader;
}

uint8_t leaders_level(struct leaders *l, struct node_id node)
{
    const uint8_t level = gossip_level(maps_lock(l->maps), node, clock_mono_ms(l->node->clock));
    maps_unlock(l->maps);
    return level;
}
