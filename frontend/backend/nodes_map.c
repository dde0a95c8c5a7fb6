/* Takes the rows of nodes and the leaders of shards into the map. Refresh thread. */
#include <string.h>

#include "frontend/backend/nodes_internal.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

#define TOLD_MS 10000
#define WHY_BYTES_MAX 512

METRIC_COUNTER(metric_routes, "pillarbox_route_changes_total",
               "Number of changes of a shard's leader that this process has observed.");

/* --- nodes --- */

static void open_failed(struct nodes *m, const Pb__NodeRow *row, enum err e, const struct buf *why)
{
    uint64_t now = clock_mono_ms(clock_system());
    if (m->cfg.of_gateway || (m->open_told_ms != 0 && now - m->open_told_ms < TOLD_MS)) {
        return;
    }
    m->open_told_ms = now;
    log_warn("frontend.node", "the network addresses of a storage node cannot be used", LOG_U64("node", row->node),
             LOG_STR("rpc", row->rpc), LOG_STR("events", row->events), LOG_SLICE("why", buf_slice(why)), LOG_ERR(e));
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
