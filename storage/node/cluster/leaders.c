#include "storage/node/cluster/leaders.h"

#include <pthread.h>

#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "proto/schema/read.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/node_rpc.h"
#include "storage/node/cluster/node_table.h"

#define ASK_MS 2000
#define VALID_MS 5000
#define LEVEL_VALID_MS 20000
#define ARENA_BYTES ((size_t)1 << 20)

struct heard {
    struct node_id leader;
    uint64_t term;
    uint64_t until_ms;
};

struct level {
    struct node_id node;
    uint8_t level;
    uint64_t until_ms;
};

/* A call to a node, or a free place for one. */
struct ask {
    struct leaders *leaders;
    struct node_id node;
    bool busy;
    uint64_t sent_ms;
    struct rpc_call call;
};

struct leaders {
    const struct node_common *node;
    struct node_table *table;
    struct node_rpc *rpc;
    struct conditions *conditions;
    bool removed;         /* atomic */
    pthread_mutex_t lock; /* heard, levels, asks[].busy */
    struct level levels[DIR_NODES_LIVE_MAX];
    struct ask asks[DIR_NODES_LIVE_MAX];
    struct heard heard[];
};

enum err leaders_new(const struct node_common *n, struct node_table *table, struct node_rpc *rpc,
                     struct conditions *conditions, struct leaders **out)
{
    struct leaders *l = mem_sparse(1, sizeof(*l) + (SHARDS_MAX + 1) * sizeof(l->heard[0]));
    if (l == NULL) {
        return ERR_NOMEM;
    }
    l->node = n;
    l->table = table;
    l->rpc = rpc;
    l->conditions = conditions;
    ASSERT(pthread_mutex_init(&l->lock, NULL) == 0);
    *out = l;
    return OK;
}

void leaders_free(struct leaders *l)
{
    if (l == NULL) {
        return;
    }
    for (size_t i = 0; i < DIR_NODES_LIVE_MAX; i++) {
        ASSERT(!l->asks[i].busy);
    }
    ASSERT(pthread_mutex_destroy(&l->lock) == 0);
    mem_sparse_free(l);
}

static void take_leaders(struct leaders *l, const Pb__ReadMapResult *map)
{
    uint64_t until = clock_mono_ms(l->node->clock) + VALID_MS;
    size_t n = u64_min(u64_min(map->n_leaders, map->n_terms), node_n_shards(l->node));
    for (size_t i = 0; i < n; i++) {
        struct heard *h = &l->heard[i];
        if (map->leaders[i] != 0 && map->terms[i] >= h->term) {
            *h = (struct heard){{map->leaders[i]}, map->terms[i], until};
        }
    }
}

/* Where the node's level is, or the oldest one, which gives way. */
static struct level *level_place(struct leaders *l, uint64_t node)
{
    struct level *oldest = &l->levels[0];
    for (size_t i = 0; i < DIR_NODES_LIVE_MAX; i++) {
        struct level *v = &l->levels[i];
        if (v->node.v == node) {
            return v;
        }
        if (v->until_ms < oldest->until_ms) {
            oldest = v;
        }
    }
    return oldest;
}

static void take_level(struct leaders *l, const Pb__ReadMapResult *map)
{
    uint32_t level = map->level != 0 ? map->level : LEVEL_FIRST;
    *level_place(l, map->node) = (struct level){.node = {map->node},
                                                .level = (uint8_t)u64_min(level, UINT8_MAX),
                                                .until_ms = clock_mono_ms(l->node->clock) + LEVEL_VALID_MS};
}

static void take_removal(struct leaders *l, const Pb__ReadMapResult *map)
{
    for (size_t i = 0; i < map->n_nodes; i++) {
        if (map->nodes[i]->node == l->node->self.v && map->nodes[i]->removed) {
            __atomic_store_n(&l->removed, true, __ATOMIC_RELAXED);
        }
    }
}

static void ask_end(struct ask *a)
{
    ASSERT(pthread_mutex_lock(&a->leaders->lock) == 0);
    a->busy = false;
    ASSERT(pthread_mutex_unlock(&a->leaders->lock) == 0);
}

static void take_map(struct ask *a, const Pb__ReadMapResult *map)
{
    struct leaders *l = a->leaders;
    const struct slice cluster = slice_make(l->node->cluster.b, sizeof(l->node->cluster.b));
    if (map->node != a->node.v || !slice_eq(pb_slice(map->cluster_id), cluster)) {
        node_rpc_dial_again(l->rpc, a->node);
        return;
    }
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    take_leaders(l, map);
    take_level(l, map);
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
    take_removal(l, map);
    conditions_heard(l->conditions, map, clock_mono_ms(l->node->clock) - a->sent_ms);
}

static void map_answered(struct rpc_call *call)
{
    struct ask *a = call->user;
    ProtobufCMessage *map;
    SCOPED_ARENA(arena, ARENA_BYTES);
    if (node_rpc_result(call) == OK &&
        pb_unpack(&pb__read_map_result__descriptor, call->reply.meta, &arena, &map) == OK) {
        take_map(a, (const Pb__ReadMapResult *)(const void *)map);
    }
    rpc_reply_fini(&call->reply);
    ask_end(a);
}

/* With the lock held. NULL: the node is being asked, or there is no room. */
static struct ask *ask_place(struct leaders *l, struct node_id node)
{
    struct ask *found = NULL;
    for (size_t i = 0; i < DIR_NODES_LIVE_MAX; i++) {
        struct ask *a = &l->asks[i];
        if (a->busy && a->node.v == node.v) {
            return NULL;
        }
        if (!a->busy && found == NULL) {
            found = a;
        }
    }
    return found;
}

static struct ask *ask_begin(struct leaders *l, struct node_id node)
{
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    struct ask *a = ask_place(l, node);
    if (a != NULL) {
        a->busy = true;
    }
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
    return a;
}

static void ask_for_map(struct leaders *l, struct node_id node)
{
    struct ask *a = ask_begin(l, node);
    if (a == NULL) {
        return;
    }
    a->leaders = l;
    a->node = node;
    a->sent_ms = clock_mono_ms(l->node->clock);
    a->call = (struct rpc_call){.head = {.method = METHOD_MAP,
                                         .request_id = rng_u128(l->node->rng),
                                         .issue_ms = clock_wall_ms(l->node->clock),
                                         .budget_ms = ASK_MS},
                                .timeout_ms = ASK_MS,
                                .done = map_answered,
                                .user = a};
    if (node_rpc_send_to(l->rpc, node, &a->call) != OK) {
        ask_end(a);
    }
}

void leaders_tick(struct leaders *l)
{
    struct node_table_row rows[DIR_NODES_ROWS_MAX];
    size_t n = node_table_list(l->table, rows, DIR_NODES_ROWS_MAX);
    for (size_t i = 0; i < n; i++) {
        if (!rows[i].removed && rows[i].claimed && rows[i].id.v != l->node->self.v) {
            ask_for_map(l, rows[i].id);
        }
    }
}

struct node_id leaders_get(struct leaders *l, struct shard_id shard, uint64_t *out_term)
{
    const struct node_common *n = l->node;
    struct node_id leader = volume_leader(n->volume, shard);
    uint64_t term = volume_term(n->volume, shard);
    struct heard h = {.term = 0};
    if (shard.v < node_n_shards(n)) {
        ASSERT(pthread_mutex_lock(&l->lock) == 0);
        h = l->heard[shard.v];
        ASSERT(pthread_mutex_unlock(&l->lock) == 0);
    }
    if (leader.v == 0 && h.term >= term && h.leader.v != n->self.v && clock_mono_ms(n->clock) < h.until_ms) {
        leader = h.leader;
        term = h.term;
    }
    if (out_term != NULL) {
        *out_term = term;
    }
    return leader;
}

bool leaders_say_removed(const struct leaders *l)
{
    return __atomic_load_n(&l->removed, __ATOMIC_RELAXED);
}

uint8_t leaders_level(struct leaders *l, struct node_id node)
{
    uint8_t level = 0;
    ASSERT(pthread_mutex_lock(&l->lock) == 0);
    for (size_t i = 0; i < DIR_NODES_LIVE_MAX; i++) {
        const struct level *v = &l->levels[i];
        if (v->node.v == node.v && clock_mono_ms(l->node->clock) < v->until_ms) {
            level = v->level;
        }
    }
    ASSERT(pthread_mutex_unlock(&l->lock) == 0);
    return level;
}
