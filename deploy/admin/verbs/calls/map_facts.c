#include "deploy/admin/verbs/calls/map_facts.h"

#include <stdlib.h>

static int state_compare(const void *node, const void *state)
{
    const uint64_t a = *(const uint64_t *)node;
    const uint64_t b = (*(const Pb__NodeState *const *)state)->node;
    return (a > b) - (a < b);
}

/* A map has them in the order of their nodes. */
static const Pb__NodeState *node_state_find(const Pb__ReadMapResult *map, uint64_t node)
{
    static const Pb__NodeState unknown = PB__NODE_STATE__INIT;
    Pb__NodeState *const *found =
        map->n_states == 0 ? NULL : bsearch(&node, map->states, map->n_states, sizeof(Pb__NodeState *), state_compare);
    return found != NULL ? *found : &unknown;
}

bool verb_node_is_down(const Pb__ReadMapResult *map, const Pb__NodeRow *row)
{
    return node_state_find(map, row->node)->down;
}

const char *verb_node_ip(const Pb__ReadMapResult *map, const Pb__NodeRow *row)
{
    return node_state_find(map, row->node)->ip;
}

size_t verb_nodes_down(const Pb__ReadMapResult *map)
{
    size_t n = 0;
    for (size_t i = 0; i < map->n_states; i++) {
        if (map->states[i]->down) {
            n++;
        }
    }
    return n;
}

const char *verb_node_disk(const Pb__ReadMapResult *map, const Pb__NodeRow *row)
{
    if (!node_state_find(map, row->node)->full) {
        return NULL;
    }
    return "full";
}

const char *verb_node_clock(struct arena *arena, const Pb__ReadMapResult *map, const Pb__NodeRow *row)
{
    const Pb__NodeState *s = node_state_find(map, row->node);
    if (!s->clock_off) {
        return NULL;
    }
    return arena_printf(arena, "%+.1fs", (double)s->clock_ms / 1000);
}

Pb__ReplicaHealth verb_node_damage(const Pb__ReadMapResult *map, const Pb__NodeRow *row)
{
    return node_state_find(map, row->node)->damage;
}

const char *verb_node_state(const Pb__ReadMapResult *map, const Pb__NodeRow *row)
{
    if (row->removed) {
        return "removed";
    }
    if (row->claim.len == 0) {
        return "waiting";
    }
    if (row->away) {
        return "away";
    }
    if (node_state_find(map, row->node)->down) {
        return "down";
    }
    if (row->draining) {
        return "draining";
    }
    return "member";
}

uint32_t verb_replicas(const Pb__ReadMapResult *map)
{
    if (map->cluster != NULL && map->cluster->replicas != 0) {
        return map->cluster->replicas;
    }
    return 5;
}

bool verb_node_is_member(const Pb__NodeRow *row)
{
    return !row->removed && row->claim.len > 0;
}

size_t verb_members(const Pb__ReadMapResult *map)
{
    size_t n = 0;
    for (size_t i = 0; i < map->n_nodes; i++) {
        n += verb_node_is_member(map->nodes[i]);
    }
    return n;
}

bool verb_is_restoring(const Pb__ReadMapResult *map)
{
    return map->cluster != NULL && map->cluster->restoring;
}

const char *verb_closed_text(const Pb__ReadMapResult *map)
{
    switch ((int)verb_failover(map)) {
    case PB__FAILOVER_STATE__FAILOVER_NONE:
        return "is being restored";
    case PB__FAILOVER_STATE__FAILOVER_STANDBY_SITE:
        return "is a standby site";
    case PB__FAILOVER_STATE__FAILOVER_REPLACED:
        return "has been replaced by its standby site";
    default:
        return "is being promoted";
    }
}

Pb__FailoverState verb_failover(const Pb__ReadMapResult *map)
{
    if (map->cluster == NULL) {
        return PB__FAILOVER_STATE__FAILOVER_NONE;
    }
    return map->cluster->failover;
}
