#include "deploy/program/scaling/drain_check.h"

#include <inttypes.h>

#include "deploy/admin/verbs/cluster/nodes.h"
#include "deploy/config/connections/kubernetes.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"

#define MIB_SHIFT 20

/* A member that is no pod of the StatefulSet stays too. */
static bool stays(const struct config *cfg, const Pb__NodeRow *row, uint32_t pods)
{
    uint32_t ordinal;
    return verb_node_is_member(row) && !row->draining &&
           !(kubernetes_ordinal(cfg, row->peer, &ordinal) && ordinal >= pods);
}

static enum err status_ask(struct verb *v, const Pb__NodeRow *row, Pb__ReadStatusResult *out)
{
    const Pb__ReadStatus request = PB__READ_STATUS__INIT;
    const Pb__ReadStatusResult *s = NULL;
    struct verb member = {.caller = v->caller, .name = v->name, .url = row->rpc, .tls = v->tls, .audit = v->audit};
    arena_init(&member.arena, v->arena.limit_bytes);
    enum err e = verb_directory_call(&member, rpc_status(&request, &s));
    if (e == OK) {
        *out = (Pb__ReadStatusResult){.used_bytes = s->used_bytes,
                                      .free_bytes = s->free_bytes,
                                      .reserve_bytes = s->reserve_bytes,
                                      .copy_bytes = s->copy_bytes};
    }
    if (member.backend != NULL) {
        backend_close(member.backend);
    }
    arena_fini(&member.arena);
    return e;
}

/* Each of n members has min(replicas, n) / n of the shards. This is how much that share grows. */
static uint64_t growth_percent(const Pb__ReadMapResult *map, uint64_t staying)
{
    const uint64_t members = verb_members(map);
    const uint64_t replicas = verb_replicas(map);
    return u64_minus(100 * u64_min(replicas, staying) * members / (staying * u64_min(replicas, members)), 100);
}

/* An older program does not tell its room. */
static enum err room_check(struct verb *v, const Pb__NodeRow *row, uint64_t percent, struct buf *why)
{
    Pb__ReadStatusResult s;
    if (status_ask(v, row, &s) != OK) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "node %" PRIu64 " does not answer", row->node);
    }
    const uint64_t need_bytes = s.used_bytes / 100 * percent;
    const uint64_t room_bytes = u64_minus(s.free_bytes, s.reserve_bytes);
    if (s.free_bytes != 0 && need_bytes > room_bytes) {
        return EXPLAIN(why, ERR_FULL,
                       "node %" PRIu64 " has room for %" PRIu64 " MiB, but would receive about %" PRIu64
                       " MiB from the drain",
                       row->node, room_bytes >> MIB_SHIFT, (need_bytes >> MIB_SHIFT) + 1);
    }
    return OK;
}

enum err drain_check(struct verb *v, const struct config *cfg, const Pb__ReadMapResult *map, uint32_t pods,
                     struct buf *why)
{
    uint64_t staying = 0;
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        if (stays(cfg, row, pods) && verb_node_is_down(map, row)) {
            return EXPLAIN(why, ERR_UNAVAILABLE, "node %" PRIu64 " would stay in the cluster, but is down", row->node);
        }
        staying += stays(cfg, row, pods);
    }
    if (staying < DRAIN_STAYING_MIN) {
        return EXPLAIN(why, ERR_UNAVAILABLE,
                       "only %" PRIu64 " members would stay in the cluster, which is too few to drain this node",
                       staying);
    }
    const uint64_t percent = growth_percent(map, staying);
    for (size_t i = 0; percent > 0 && i < map->n_nodes; i++) {
        if (stays(cfg, map->nodes[i], pods)) {
            TRY(room_check(v, map->nodes[i], percent, why));
        }
    }
    return OK;
}

uint64_t drain_copy_bytes(struct verb *v, const Pb__ReadMapResult *map)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        Pb__ReadStatusResult s;
        if (verb_node_is_member(row) && !verb_node_is_down(map, row) && status_ask(v, row, &s) == OK) {
            sum += s.copy_bytes;
        }
    }
    return sum;
}
