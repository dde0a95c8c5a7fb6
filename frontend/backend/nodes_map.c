/* Takes a node's answer to MAP into the cluster map. Refresh thread. */
#include <string.h>

#include "frontend/backend/backend_internal.h"
#include "frontend/backend/nodes_internal.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/rpc/level.h"

#define TOLD_MS 10000
#define REDIAL_MS 5000
#define WHY_BYTES_MAX 512

METRIC_COUNTER(metric_routes, "pillarbox_route_changes_total", "Shards that another node was seen to lead");

/* --- nodes --- */

static void open_failed(struct nodes *m, const Pb__NodeRow *row, enum err e, const struct buf *why)
{
    uint64_t now = clock_mono_ms(clock_system());
    if (m->cfg.of_gateway || (m->open_told_ms != 0 && now - m->open_told_ms < TOLD_MS)) {
        return;
    }
    m->open_told_ms = now;
    log_warn("frontend.node", "a node's addresses cannot be used", LOG_U64("node", row->node), LOG_STR("rpc", row->rpc),
             LOG_STR("events", row->events), LOG_SLICE("why", buf_slice(why)), LOG_ERR(e));
}

/* The slot with the row's own address, or the seed in this process, which needs none. */
static struct node *seed_of(struct nodes *m, const Pb__NodeRow *row)
{
    for (unsigned i = 0; i < m->n_slots; i++) {
        struct node *n = &m->nodes[i];
        if (node_state(n) != NODE_LIVE || n->listed || n->named != NULL) {
            continue;
        }
        if (strcmp(n->rpc, row->rpc) == 0 || (n->id == row->node && (row->rpc[0] == '\0' || node_is_inproc(n)))) {
            return n;
        }
    }
    return NULL;
}

static enum err row_open(struct nodes *m, struct node *n, const Pb__NodeRow *row, struct buf *why)
{
    if (n == NULL) {
        if (row->rpc[0] == '\0') {
            return ERR_INVAL;
        }
        TRY(node_open(m, row->rpc, &n, why));
    }
    __atomic_store_n(&n->id, row->node, __ATOMIC_RELEASE);
    if (!n->listed) {
        __atomic_store_n(&n->listed, true, __ATOMIC_RELEASE);
        m->slots_changed = true;
        for (unsigned i = 0; i < m->n_slots; i++) {
            m->nodes[i].run = 0; /* the node's state may have come before its row */
        }
    }
    return node_subscribe(n, row->events[0] == '\0' ? m->events_url : row->events, why);
}

/* Opens what is not open yet; what failed is tried again a second later. */
static void row_use(struct nodes *m, struct node *n, const Pb__NodeRow *row)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    enum err e = row_open(m, n, row, &why);
    if (e != OK) {
        m->rows_again = true;
        open_failed(m, row, e, &why);
    }
}

static struct node *listed_of(struct nodes *m, uint64_t id)
{
    for (unsigned i = 0; i < m->n_slots; i++) {
        struct node *n = &m->nodes[i];
        if (node_state(n) == NODE_LIVE && n->listed && n->named == NULL && n->id == id) {
            return n;
        }
    }
    return NULL;
}

static bool rpc_moved(const struct node *n, const Pb__NodeRow *row)
{
    return !node_is_inproc(n) && row->rpc[0] != '\0' && strcmp(n->rpc, row->rpc) != 0;
}

static bool events_moved(const struct node *n, const Pb__NodeRow *row)
{
    return n->events == NULL || (!node_is_inproc(n) && row->events[0] != '\0' && strcmp(n->events, row->events) != 0);
}

/* Node ids are never reused, so a removed node stays removed, whichever node says so. A new address is taken from a
 * later version of the tables, or from the whole map of the directory's leader: other maps may be behind. */
static void row_absorb(struct nodes *m, const Pb__NodeRow *row, bool authority)
{
    struct node *n = listed_of(m, row->node);
    if (row->removed) {
        if (n != NULL && !node_is_inproc(n)) {
            node_retire(n);
        }
        return;
    }
    if (n == NULL) {
        row_use(m, seed_of(m, row), row);
    } else if (authority && rpc_moved(n, row)) {
        node_retire(n);
        row_use(m, seed_of(m, row), row);
    } else if (n->events == NULL || (authority && events_moved(n, row))) {
        row_use(m, n, row);
    }
}

void nodes_row_absorb(struct nodes *m, const Pb__NodeRow *row, bool authority)
{
    if (row->node == 0) {
        return;
    }
    row_absorb(m, row, authority);
    struct node *named = listed_of(m, row->node);
    if (named != NULL) {
        nodes_ip_absorb(m, named, row, clock_mono_ms(clock_system()));
    }
}

/* A node that has no link to another one says nothing about its address. */
void nodes_states_absorb(struct nodes *m, const Pb__ReadMapResult *map)
{
    for (size_t i = 0; i < map->n_states; i++) {
        const struct rpc_ip ip = rpc_ip_parse(map->states[i]->ip);
        uint32_t slot = ip.text[0] == '\0' ? SLOT_NONE : nodes_slot_of(m, map->states[i]->node);
        if (slot != SLOT_NONE) {
            struct node *n = &m->nodes[slot];
            (n->named != NULL ? n->named : n)->ip = ip;
        }
    }
}

void nodes_rows_absorbed(struct nodes *m)
{
    bool usable = false;
    for (unsigned i = 0; i < m->n_slots; i++) {
        usable = usable || (node_state(&m->nodes[i]) == NODE_LIVE && m->nodes[i].listed);
    }
    __atomic_store_n(&m->rows_known, usable, __ATOMIC_RELEASE);
    for (unsigned i = 0; usable && i < m->n_slots; i++) {
        if (node_state(&m->nodes[i]) == NODE_LIVE && !m->nodes[i].listed && m->nodes[i].named == NULL) {
            node_unsubscribe(&m->nodes[i]); /* a seed that only finds the others */
        }
    }
}

/* --- shards --- */

void nodes_shards_grow(struct nodes *m, uint64_t n)
{
    if (n > m->n_shards && n <= SHARDS_MAX + 1) {
        if (m->n_shards == 0) {
            m->first_ms = clock_mono_ms(clock_system());
        }
        m->slots_changed = true; /* a leader may have been named before its shard was counted */
        __atomic_store_n(&m->n_shards, (uint32_t)n, __ATOMIC_RELEASE);
    }
}

static void shard_route(struct nodes *m, uint32_t shard)
{
    struct shard_route *r = &m->routes[shard];
    uint32_t slot = nodes_slot_of(m, r->leader) + 1; /* SLOT_NONE becomes 0 */
    if (slot != r->slot) {
        __atomic_store_n(&r->slot, slot, __ATOMIC_RELEASE);
        metric_inc(&metric_routes);
        if (!m->cfg.of_gateway) {
            m->cfg.ops->on_leader(m->cfg.user, (struct shard_id){shard});
        }
    }
}

void nodes_route_shards(struct nodes *m)
{
    for (uint32_t i = 0; m->slots_changed && i < m->n_shards; i++) {
        shard_route(m, i);
    }
    m->slots_changed = false;
}

/* A term has one leader, so an answer that names it is better than one that does not. Until the new leader is
 * known, the old one is asked: it may still lead, or name its successor. */
void nodes_leader_absorb(struct nodes *m, uint32_t shard, uint64_t term, uint64_t leader)
{
    if (shard > SHARDS_MAX || term < m->routes[shard].term) {
        return;
    }
    if (leader != 0) {
        m->routes[shard].leader = leader;
    }
    shard_route(m, shard);
    __atomic_store_n(&m->routes[shard].term, term, __ATOMIC_RELEASE);
}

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
        log_error("frontend.cluster",
                  "a node belongs to another cluster; it gets no calls, and its answers are ignored",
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
                 off ? "this machine's clock is off; requests carry the cluster's time"
                     : "this machine's clock is right again",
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
