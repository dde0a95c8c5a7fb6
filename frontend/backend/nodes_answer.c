/* Takes a node's answer to MAP: who has answered, the time, and what it says of the cluster. Refresh thread. */
#include <string.h>

#include "frontend/backend/backend_internal.h"
#include "frontend/backend/nodes_internal.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/cluster/level.h"

#define REDIAL_MS 5000

/* An older node's answer. */
static void whole_absorb(struct nodes *m, const Pb__ReadMapResult *map)
{
    bool authority = map->n_leaders > 0 && map->node != 0 && map->leaders[0] == map->node;
    nodes_states_absorb(m, map);
    for (size_t i = 0; i < map->n_nodes; i++) {
        nodes_row_absorb(m, map->nodes[i], authority);
    }
    if (map->n_nodes > 0) {
        nodes_rows_absorbed(m);
    }
    for (uint32_t i = 0; i < map->n_leaders; i++) {
        nodes_leader_absorb(m, i, i < map->n_terms ? map->terms[i] : 0, map->leaders[i]);
    }
    nodes_shards_grow(m, map->n_leaders);
}

/* --- who answers --- */

static struct node_said said_of(const Pb__ReadMapResult *map)
{
    struct node_said said = {.known = true, .leader = map->n_leaders > 0 && map->leaders[0] != 0};
    if (map->cluster_id.len == sizeof(said.cluster.b)) {
        memcpy(said.cluster.b, map->cluster_id.data, sizeof(said.cluster.b));
    }
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        said.several = said.several || (row->node != map->node && row->claim.len > 0);
    }
    said.several = said.several || (map->changes != NULL && map->changes->members > 1);
    said.domains = !map->no_domains;
    return said;
}

static bool cluster_is_ours(struct nodes *m, const struct node *n)
{
    if (!m->cluster_known) {
        nodes_choose(m, clock_mono_ms(clock_system()));
    }
    bool ours = m->cluster_known && u128_eq(&m->cluster, &n->said.cluster);
    if (!ours && m->cluster_known && !m->cluster_told && !m->cfg.of_gateway) {
        m->cluster_told = true;
        log_error(
            "frontend.cluster",
            "a storage node belongs to another cluster; this process sends it no requests and ignores its answers",
            LOG_STR("rpc", n->rpc));
    }
    return ours;
}

/* An old IP address may be another node's by now, and a connection to it would last. The row's slot is then opened
 * again, which looks the name up anew. */
static void foreign_node_leave(struct node *n)
{
    if (n->listed && rpc_url_has_name(n->rpc) && clock_mono_ms(clock_system()) - n->opened_ms >= REDIAL_MS) {
        node_retire(n);
        n->map->rows_again = true;
    }
}

/* --- time --- */

#define CLOCK_NEAR_MS 1000 /* not worth a correction */
#define CLOCK_OFF_MS 5000  /* worth a word */
#define CLOCK_AGE_MS 500   /* a slower answer is not exact enough */

int64_t nodes_clock_ahead_ms(const struct nodes *m)
{
    return __atomic_load_n(&m->clock_ahead_ms, __ATOMIC_RELAXED);
}

/* The directory's leader has the clock that most nodes agree with; otherwise it hands over its leadership. */
static void clock_absorb(struct nodes *m, const struct node *n, const Pb__ReadMapResult *map)
{
    bool has_time =
        (map->changes != NULL && map->changes->has_time) || (map->n_leaders > 0 && map->leaders[0] == map->node);
    if (map->wall_ms == 0 || !has_time || clock_mono_ms(clock_system()) - n->sent_ms > CLOCK_AGE_MS) {
        return;
    }
    int64_t ahead = (int64_t)(clock_wall_ms(clock_system()) - map->wall_ms + (uint64_t)map->clock_ms);
    bool off = ahead > CLOCK_OFF_MS || ahead < -CLOCK_OFF_MS;
    bool near = ahead <= CLOCK_NEAR_MS && ahead >= -CLOCK_NEAR_MS;
    __atomic_store_n(&m->clock_ahead_ms, near ? 0 : ahead, __ATOMIC_RELAXED);
    if (off != m->clock_told && !m->cfg.of_gateway) {
        m->clock_told = off;
        log_warn(off ? "frontend.clock_off" : "frontend.clock_right",
                 off ? "this machine's clock differs from the cluster's time; requests use the cluster's time instead"
                     : "this machine's clock agrees with the cluster's time again",
                 LOG_I64("ahead_ms", ahead));
    }
}

static void map_absorb(struct nodes *m, struct node *n, const Pb__ReadMapResult *map)
{
    if (!n->listed && n->named == NULL && n->id != map->node) {
        __atomic_store_n(&n->id, map->node, __ATOMIC_RELEASE);
        m->slots_changed = true;
    }
    __atomic_store_n(&n->trusted, n->id == map->node, __ATOMIC_RELEASE);
    clock_absorb(m, n, map);
    if (map->cluster != NULL && map->cluster->level > m->level && map->cluster->level <= UINT8_MAX) {
        __atomic_store_n(&m->level, (uint8_t)map->cluster->level, __ATOMIC_RELAXED);
    }
    if (map->cluster != NULL && map->cluster->first_shards != 0) {
        __atomic_store_n(&m->first_shards, map->cluster->first_shards, __ATOMIC_RELAXED);
    }
    if (map->cluster != NULL) {
        __atomic_store_n(&m->restoring, map->cluster->restoring, __ATOMIC_RELAXED);
    }
    __atomic_store_n(&m->suspensions, u64_max(m->suspensions, map->suspensions), __ATOMIC_RELAXED);
    if (n->older) {
        whole_absorb(m, map);
    } else {
        nodes_changes_absorb(m, n, map);
    }
    nodes_route_shards(m);
}

static void answer_absorb(struct nodes *m, struct node *n, const Pb__ReadMapResult *map)
{
    n->said = said_of(map);
    n->older = map->changes == NULL;
    if (!cluster_is_ours(m, n)) {
        __atomic_store_n(&n->trusted, false, __ATOMIC_RELEASE);
        return;
    }
    __atomic_store_n(&n->level, (uint8_t)u32_min(u32_max(map->level, LEVEL_FIRST), UINT8_MAX), __ATOMIC_RELAXED);
    map_absorb(m, n, map);
    if (n->id != map->node) {
        foreign_node_leave(n);
    }
}

void nodes_absorb(struct nodes *m, struct node *n, struct slice answer, struct arena *arena)
{
    ProtobufCAllocator alloc = backend_allocator(arena);
    const Pb__ReadMapResult *map = pb__read_map_result__unpack(&alloc, answer.n, answer.p);
    if (map != NULL) {
        answer_absorb(m, n, map);
    }
    arena_reset(arena);
}
