#include "deploy/admin/verbs/cluster/risk.h"

#include "deploy/admin/verbs/calls/call.h"
#include "deploy/admin/verbs/calls/map_facts.h"
#include "proto/schema/placement.pb-c.h"

#define CALL_MS 3000

static enum err page_read(struct verb *v, uint32_t from, const Pb__ReadBalanceResult **out)
{
    Pb__ReadBalance req = PB__READ_BALANCE__INIT;
    const Pb__ReadBalanceResult *reply = NULL;
    req.shards = true;
    req.from = from;
    const struct verb_exchange x = {.call = rpc_balance(&req, &reply), .once = true, .timeout_ms = CALL_MS};
    enum err e = verb_exchange(v, &x);
    v->unanswered = false; /* the verb goes on, with the map of a node that has answered */
    *out = reply;
    return e;
}

/* A shard that was added a moment ago is left without voters. */
static enum err voters_read(struct verb *v, struct shard_voters *shards, size_t n)
{
    for (uint32_t from = 0;;) {
        const Pb__ReadBalanceResult *page;
        TRY(page_read(v, from, &page));
        for (size_t i = 0; i < page->n_shards && from + i < n; i++) {
            shards[from + i] = (struct shard_voters){page->shards[i]->voters, page->shards[i]->n_voters};
        }
        if (page->next <= from || page->next >= n) {
            return shards[0].n > 0 ? OK : ERR_UNSUPPORTED;
        }
        from = page->next;
    }
}

/* A node that is alone is the only voter of all shards, and needs no call. */
static enum err voters_find(struct verb *v, const Pb__ReadMapResult *map, struct shard_voters *shards)
{
    if (map->n_leaders == 0 || map->leaders[0] == 0) {
        return ERR_UNAVAILABLE;
    }
    if (verb_members(map) <= 1 && map->leaders[0] == map->node) {
        for (size_t i = 0; i < map->n_leaders; i++) {
            shards[i] = (struct shard_voters){&map->node, 1};
        }
        return OK;
    }
    return voters_read(v, shards, map->n_leaders);
}

enum err verb_shards_at_risk(struct verb *v, const Pb__ReadMapResult *map, struct shards_at_risk *out)
{
    struct shard_voters *shards = arena_calloc(&v->arena, map->n_leaders + 1, sizeof(*shards));
    bool *down = arena_calloc(&v->arena, map->n_nodes + 1, sizeof(*down));
    if (shards == NULL || down == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < map->n_nodes; i++) {
        down[i] = verb_node_is_down(map, map->nodes[i]);
    }
    TRY(voters_find(v, map, shards));
    const struct shards_at_risk_input in = {map->nodes, map->n_nodes, down, shards, map->n_leaders};
    return shards_at_risk_count(&in, &v->arena, out);
}
