#include "frontend/session/nodes_internal.h"
#include "proto/base/clock.h"
#include "proto/base/metrics.h"
#include "proto/rpc/level.h"

#define HOPS_MAX 3        /* hints followed without a pause */
#define CALL_NODES_MAX 4  /* asked in one nodes_call */
#define LEVEL_DUE_MS 3000 /* a new cluster's first node raises the level at its next tick, within a second */

METRIC_COUNTER(metric_not_leader, "pillarbox_route_not_leader_total",
               "Storage calls that went to a node that does not lead the shard");

static const struct shard_route *route_of(const struct nodes *m, struct shard_id shard)
{
    const struct route_table *t = __atomic_load_n(&m->table, __ATOMIC_ACQUIRE);
    if (t != NULL && shard.v < t->n) {
        return &t->shards[shard.v];
    }
    return NULL;
}

uint32_t nodes_shards(const struct nodes *m)
{
    const struct route_table *t = __atomic_load_n(&m->table, __ATOMIC_ACQUIRE);
    if (t == NULL) {
        return 0;
    }
    return t->n;
}

uint64_t nodes_term(const struct nodes *m, struct shard_id shard)
{
    const struct shard_route *r = route_of(m, shard);
    if (r == NULL) {
        return 0;
    }
    return __atomic_load_n(&r->term, __ATOMIC_ACQUIRE);
}

static uint32_t shard_slot(const struct nodes *m, struct shard_id shard)
{
    const struct shard_route *r = route_of(m, shard);
    if (r == NULL) {
        return SLOT_NONE;
    }
    return __atomic_load_n(&r->slot, __ATOMIC_ACQUIRE);
}

bool nodes_may_lead(const struct nodes *m, unsigned slot, struct shard_id shard)
{
    uint32_t s = shard_slot(m, shard);
    return s == slot || s == SLOT_NONE;
}

static void node_release(struct node *n)
{
    (void)__atomic_sub_fetch(&n->users, 1, __ATOMIC_SEQ_CST);
}

static bool node_hold(struct node *n)
{
    (void)__atomic_add_fetch(&n->users, 1, __ATOMIC_SEQ_CST);
    if (node_state(n) == NODE_LIVE) {
        return true;
    }
    node_release(n);
    return false;
}

static bool node_trusted(const struct node *n)
{
    return __atomic_load_n(&n->trusted, __ATOMIC_ACQUIRE) && !nodes_replaced(n->map);
}

static bool take_slot(struct nodes *m, struct node_route *r, uint32_t slot, bool doubtful)
{
    if (slot >= NODES_MAX || (r->tried >> slot & 1) != 0) {
        return false;
    }
    struct node *n = &m->nodes[slot];
    if (!node_hold(n)) {
        return false;
    }
    bool circuit = __atomic_load_n(&n->circuit, __ATOMIC_ACQUIRE);
    if (!node_routable(n) || !node_trusted(n) || !rpc_client_connected(n->client) || (circuit && !doubtful)) {
        node_release(n);
        return false;
    }
    r->slot = slot;
    r->client = n->client;
    r->doubtful = circuit;
    return true;
}

static bool take_any(struct nodes *m, struct node_route *r, bool doubtful)
{
    unsigned used = nodes_used(m);
    unsigned first = __atomic_fetch_add(&m->turn, 1, __ATOMIC_RELAXED);
    for (unsigned i = 0; i < used; i++) {
        if (take_slot(m, r, (first + i) % used, doubtful)) {
            return true;
        }
    }
    return false;
}

enum err nodes_take(struct nodes *m, struct node_route *r)
{
    uint64_t term = nodes_term(m, r->shard);
    uint32_t leader = shard_slot(m, r->shard);
    if (term != r->term) {
        r->tried = 0; /* those nodes were asked under another leader */
        r->term = term;
    }
    if ((r->hint != 0 && take_slot(m, r, r->hint - 1, false)) || take_slot(m, r, leader, false) ||
        take_any(m, r, false) || take_slot(m, r, leader, true) || take_any(m, r, true)) {
        r->hint = 0;
        return OK;
    }
    r->tried = 0;
    r->hint = 0;
    nodes_poke(m);
    return ERR_UNAVAILABLE;
}

size_t nodes_ids(const struct nodes *m, uint64_t out[NODES_MAX])
{
    size_t n = 0;
    for (unsigned i = 0; i < nodes_used(m); i++) {
        uint64_t id = __atomic_load_n(&m->nodes[i].id, __ATOMIC_ACQUIRE);
        if (nodes_slot_of(m, id) == i) {
            out[n++] = id;
        }
    }
    return n;
}

enum err nodes_take_node(struct nodes *m, uint64_t id, struct node_route *r)
{
    uint32_t slot = nodes_slot_of(m, id);
    *r = (struct node_route){.shard = {NODES_SHARDS_MAX}}; /* no change of a leader ends the call */
    if (slot == SLOT_NONE) {
        return ERR_NOTFOUND;
    }
    if (!take_slot(m, r, slot, true)) {
        return ERR_UNAVAILABLE;
    }
    return OK;
}

void nodes_give(struct nodes *m, struct node_route *r)
{
    r->client = NULL;
    node_release(&m->nodes[r->slot]);
}

/* A hint to a node that was already tried is followed only after the pause. */
static bool hint_follow(struct nodes *m, struct node_route *r, uint64_t hint)
{
    uint32_t slot = nodes_slot_of(m, hint);
    if (slot == SLOT_NONE || slot == r->slot) {
        return false;
    }
    if ((r->tried >> slot & 1) != 0 || r->hops >= HOPS_MAX) {
        r->tried &= ~(UINT64_C(1) << slot);
        return false;
    }
    r->hint = slot + 1;
    r->hops++;
    return true;
}

bool nodes_failed(struct nodes *m, struct node_route *r, enum err e, uint64_t hint)
{
    r->hint = 0;
    if (e == ERR_OVERLOAD) {
        return false; /* the same node after a pause */
    }
    if (e == ERR_NOT_LEADER) {
        metric_inc(&metric_not_leader);
    }
    nodes_poke(m);
    r->tried |= UINT64_C(1) << r->slot;
    if (e == ERR_NOT_LEADER && hint_follow(m, r, hint)) {
        return true;
    }
    r->hops = 0;
    return false;
}

enum err nodes_call(struct nodes *m, struct node_route *r, struct rpc_call *call)
{
    enum err e = ERR_UNAVAILABLE;
    for (int i = 0; i < CALL_NODES_MAX; i++) {
        TRY(nodes_take(m, r));
        e = rpc_client_call(r->client, call);
        if (e == OK) {
            e = call->reply.head.status;
        }
        nodes_give(m, r);
        if (e == OK || !nodes_failed(m, r, e, call->reply.head.hint)) {
            return e;
        }
        rpc_reply_fini(&call->reply);
    }
    return e;
}

bool nodes_alone(const struct nodes *m)
{
    return nodes_used(m) <= 1;
}

bool nodes_lost(const struct nodes *m, const struct node_route *r)
{
    const struct node *n = &m->nodes[r->slot];
    if (node_state(n) != NODE_LIVE || (!r->doubtful && __atomic_load_n(&n->circuit, __ATOMIC_ACQUIRE))) {
        return true;
    }
    uint64_t term = nodes_term(m, r->shard); /* read before the slot, so that the slot is at least as new */
    uint32_t leader = shard_slot(m, r->shard);
    return term > r->term && leader != SLOT_NONE && leader != r->slot;
}

uint8_t nodes_level(const struct nodes *m)
{
    return __atomic_load_n(&m->level, __ATOMIC_RELAXED);
}

bool nodes_know(const struct nodes *m, uint8_t level)
{
    unsigned used = nodes_used(m);
    for (unsigned i = 0; i < used; i++) {
        const struct node *n = &m->nodes[i];
        uint8_t known = __atomic_load_n(&n->level, __ATOMIC_RELAXED);
        if (known != 0 && known < level && node_state(n) == NODE_LIVE && node_routable(n)) {
            return false;
        }
    }
    return true;
}

bool nodes_level_due(const struct nodes *m)
{
    if (__atomic_load_n(&m->table, __ATOMIC_ACQUIRE) == NULL) {
        return true;
    }
    return nodes_level(m) <= LEVEL_FIRST && nodes_know(m, LEVEL_FIRST + 1) &&
           clock_mono_ms(clock_system()) - m->table_ms < LEVEL_DUE_MS;
}

bool nodes_ready(const struct nodes *m)
{
    unsigned used = nodes_used(m);
    struct nodes *held = (struct nodes *)m; /* only the user count changes */
    for (unsigned i = 0; i < used; i++) {
        struct node *n = &held->nodes[i];
        if (!node_hold(n)) {
            continue;
        }
        bool good = node_trusted(n) && __atomic_load_n(&n->knows_leader, __ATOMIC_ACQUIRE) &&
                    !__atomic_load_n(&n->circuit, __ATOMIC_ACQUIRE) && rpc_client_connected(n->client);
        node_release(n);
        if (good) {
            return true;
        }
    }
    return false;
}

void nodes_poke(struct nodes *m)
{
    if (__atomic_exchange_n(&m->poked, true, __ATOMIC_ACQ_REL)) {
        return;
    }
    (void)pthread_mutex_lock(&m->lock);
    (void)pthread_cond_signal(&m->wake);
    (void)pthread_mutex_unlock(&m->lock);
}
