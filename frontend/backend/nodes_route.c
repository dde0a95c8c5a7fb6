#include "frontend/backend/nodes_internal.h"
#include "proto/base/clock.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/cluster/level.h"

#define HOPS_MAX 3        /* hints followed without a pause */
#define SUSPECT_MS 1000   /* between the questions to a node whose answers are late */
#define LEVEL_DUE_MS 3000 /* a new cluster's first node raises the level at its next tick, within a second */

METRIC_COUNTER(metric_not_leader, "pillarbox_route_not_leader_total",
               "Number of storage calls sent to a node that was not the shard's leader.");

static const struct shard_route *route_of(const struct nodes *m, struct shard_id shard)
{
    static const struct shard_route none;
    return shard.v <= SHARDS_MAX ? &m->routes[shard.v] : &none;
}

uint32_t nodes_shards(const struct nodes *m)
{
    return __atomic_load_n(&m->n_shards, __ATOMIC_ACQUIRE);
}

uint32_t nodes_first_shards(const struct nodes *m)
{
    uint32_t all = u32_max(nodes_shards(m), 1) - 1;
    uint32_t first = __atomic_load_n(&m->first_shards, __ATOMIC_RELAXED);
    return first == 0 ? all : u32_min(first, all);
}

bool nodes_replaced(const struct nodes *m)
{
    return __atomic_load_n(&m->replaced, __ATOMIC_ACQUIRE);
}

bool nodes_restoring(const struct nodes *m)
{
    return __atomic_load_n(&m->restoring, __ATOMIC_RELAXED);
}

uint64_t nodes_term(const struct nodes *m, struct shard_id shard)
{
    return __atomic_load_n(&route_of(m, shard)->term, __ATOMIC_ACQUIRE);
}

uint32_t nodes_leader_slot(const struct nodes *m, struct shard_id shard)
{
    return __atomic_load_n(&route_of(m, shard)->slot, __ATOMIC_ACQUIRE) - 1; /* 0 becomes SLOT_NONE */
}

static uint32_t replicas_count(const struct nodes *m, struct shard_id shard)
{
    return __atomic_load_n(&route_of(m, shard)->n_replicas, __ATOMIC_RELAXED);
}

static uint32_t replica_slot(const struct nodes *m, struct shard_id shard, unsigned i)
{
    return nodes_slot_of(m, __atomic_load_n(&route_of(m, shard)->replicas[i], __ATOMIC_RELAXED));
}

static void node_release(struct node *n)
{
    (void)__atomic_sub_fetch(&n->users, 1, __ATOMIC_SEQ_CST);
}

static bool node_ref(struct node *n)
{
    (void)__atomic_add_fetch(&n->users, 1, __ATOMIC_SEQ_CST);
    if (node_state(n) == NODE_LIVE) {
        return true;
    }
    node_release(n);
    return false;
}

/* The slot's node, if calls go there, it answers, and its program knows this level; else 0. */
static uint64_t working_id(const struct nodes *m, uint32_t slot, uint8_t level)
{
    struct node *n = (struct node *)(uintptr_t)&m->nodes[slot % NODES_MAX]; /* only the user count changes */
    if (slot == SLOT_NONE || !node_ref(n)) {
        return 0;
    }
    bool good = node_routable(n) && node_works(n) && __atomic_load_n(&n->level, __ATOMIC_RELAXED) >= level;
    uint64_t id = good ? __atomic_load_n(&n->id, __ATOMIC_ACQUIRE) : 0;
    node_release(n);
    return id;
}

uint64_t nodes_leader(const struct nodes *m, struct shard_id shard, uint8_t level)
{
    return working_id(m, nodes_leader_slot(m, shard), level);
}

/* Until the directory has a plan, every node holds it. */
uint64_t nodes_directory_follower(struct nodes *m)
{
    const struct shard_id directory = {0};
    uint32_t planned = replicas_count(m, directory);
    uint32_t n = planned > 0 ? planned : nodes_used(m);
    uint32_t leader = nodes_leader_slot(m, directory);
    for (unsigned tries = 0; tries < u32_min(n, 2 * NODES_REPLICAS_MAX); tries++) {
        unsigned i = __atomic_fetch_add(&m->next_follower, 1, __ATOMIC_RELAXED) % n;
        uint32_t slot = planned > 0 ? replica_slot(m, directory, i) : i;
        uint64_t id = slot == leader ? 0 : working_id(m, slot, LEVEL_REPLICA_READS);
        if (id != 0) {
            return id;
        }
    }
    return 0;
}

/* --- the way of a call --- */

/* n_tried: it was not. */
static unsigned tried_at(const struct node_route *r, uint32_t slot)
{
    unsigned i = 0;
    while (i < r->n_tried && r->tried[i] != slot) {
        i++;
    }
    return i;
}

static void round_begin(struct node_route *r)
{
    r->n_tried = 0;
    r->strayed = false;
}

static bool take_slot(struct nodes *m, struct node_route *r, uint32_t slot, bool doubtful)
{
    if (slot >= NODES_MAX || tried_at(r, slot) < r->n_tried) {
        return false;
    }
    struct node *n = &m->nodes[slot];
    if (!node_ref(n)) {
        return false;
    }
    bool circuit = __atomic_load_n(&n->circuit, __ATOMIC_ACQUIRE);
    if (!node_routable(n) || !node_trusted(n) || nodes_replaced(m) || (circuit && !doubtful)) {
        node_release(n);
        return false;
    }
    r->slot = slot;
    r->client = n->client;
    r->doubtful = circuit;
    return true;
}

/* They are the first to know a new leader. */
static bool take_replica(struct nodes *m, struct node_route *r)
{
    uint32_t n = replicas_count(m, r->shard);
    for (unsigned i = 0; i < n; i++) {
        if (take_slot(m, r, replica_slot(m, r->shard, i), false)) {
            return true;
        }
    }
    return false;
}

/* Where the shard's replicas are known, a round takes one other node, in case the shard has moved. */
static bool take_any(struct nodes *m, struct node_route *r, bool doubtful)
{
    if (r->n_tried >= NODES_REPLICAS_MAX || (r->strayed && replicas_count(m, r->shard) > 0)) {
        return false;
    }
    unsigned used = nodes_used(m);
    unsigned first = __atomic_fetch_add(&m->next_candidate, 1, __ATOMIC_RELAXED);
    for (unsigned i = 0; i < used; i++) {
        if (take_slot(m, r, (first + i) % used, doubtful)) {
            r->strayed = true;
            return true;
        }
    }
    return false;
}

enum err nodes_take(struct nodes *m, struct node_route *r)
{
    uint64_t term = nodes_term(m, r->shard);
    uint32_t leader = nodes_leader_slot(m, r->shard);
    if (term != r->term || r->n_tried == NODES_TRIED_MAX) {
        round_begin(r); /* those nodes were asked under another leader, or long ago */
        r->term = term;
    }
    r->leader = leader;
    if (r->shard.v >= nodes_shards(m)) {
        nodes_poke(m);
    }
    if ((r->hint != 0 && take_slot(m, r, r->hint - 1, false)) || take_slot(m, r, leader, false) || take_replica(m, r) ||
        take_any(m, r, false) || take_slot(m, r, leader, true) || take_any(m, r, true)) {
        r->hint = 0;
        return OK;
    }
    round_begin(r);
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
    *r = (struct node_route){.shard = {SHARDS_MAX + 1}}; /* no change of a leader ends the call */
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
    unsigned at = tried_at(r, slot);
    if (at < r->n_tried) {
        r->tried[at] = r->tried[--r->n_tried];
        return false;
    }
    if (r->hops >= HOPS_MAX) {
        return false;
    }
    if (slot != nodes_leader_slot(m, r->shard)) {
        nodes_refresh_soon(m, slot);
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
    r->tried[r->n_tried++] = (uint16_t)r->slot; /* nodes_take has left room */
    if (e == ERR_NOT_LEADER && hint_follow(m, r, hint)) {
        return true;
    }
    r->hops = 0;
    return false;
}

void nodes_suspect(struct nodes *m, const struct node_route *r)
{
    struct node *n = &m->nodes[r->slot];
    if (clock_mono_ms(clock_system()) >= __atomic_load_n(&n->sent_ms, __ATOMIC_RELAXED) + SUSPECT_MS &&
        !__atomic_exchange_n(&n->suspected, true, __ATOMIC_ACQ_REL)) {
        nodes_poke(m);
    }
}

void nodes_refresh_soon(struct nodes *m, unsigned slot)
{
    __atomic_store_n(&m->refresh_soon, slot + 1, __ATOMIC_RELAXED);
    nodes_poke(m);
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
    uint32_t leader = nodes_leader_slot(m, r->shard);
    /* A node with an open circuit may have been taken when the new term was known, and its leader was not. */
    bool news = term > r->term || (r->doubtful && leader != r->leader);
    return news && leader != SLOT_NONE && leader != r->slot;
}

uint8_t nodes_level(const struct nodes *m)
{
    return __atomic_load_n(&m->level, __ATOMIC_RELAXED);
}

uint64_t nodes_suspensions(const struct nodes *m)
{
    return __atomic_load_n(&m->suspensions, __ATOMIC_RELAXED);
}

bool nodes_know(const struct nodes *m, uint8_t level)
{
    uint8_t known = __atomic_load_n(&m->level_known, __ATOMIC_RELAXED);
    return known == 0 || known >= level;
}

bool nodes_level_due(const struct nodes *m)
{
    if (nodes_shards(m) == 0) {
        return true;
    }
    return nodes_level(m) <= LEVEL_FIRST && nodes_know(m, LEVEL_FIRST + 1) &&
           clock_mono_ms(clock_system()) - m->first_ms < LEVEL_DUE_MS;
}

bool nodes_ready(const struct nodes *m)
{
    unsigned used = nodes_used(m);
    struct nodes *held = (struct nodes *)m; /* only the user count changes */
    for (unsigned i = 0; i < used; i++) {
        struct node *n = &held->nodes[i];
        if (!__atomic_load_n(&n->knows_leader, __ATOMIC_ACQUIRE) || !node_ref(n)) {
            continue;
        }
        bool good = node_works(n) && !nodes_replaced(m);
        node_release(n);
        if (good) {
            return true;
        }
    }
    return false;
}

void nodes_poke(struct nodes *m)
{
    if (!__atomic_exchange_n(&m->poked, true, __ATOMIC_ACQ_REL)) {
        job_wake(&m->job);
    }
}
