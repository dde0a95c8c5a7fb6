#include "storage/node/cluster/maps.h"

#include <pthread.h>

#include "proto/base/cond.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/queue.h"
#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/node_rpc.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/cluster/own_damage.h"
#include "storage/node/cluster/peers.h"

#define ASK_MS 2000
#define REQUEST_BYTES_MAX 1024
#define ARENA_BYTES ((size_t)16 << 20)

METRIC_COUNTER_L(metric_sent, "pillarbox_map_bytes_total",
                 "Bytes of cluster metadata (the shard map and the tables of nodes and shards) exchanged with other "
                 "processes, by direction.",
                 "way=\"sent\"");
METRIC_COUNTER_L(metric_received, "pillarbox_map_bytes_total",
                 "Bytes of cluster metadata (the shard map and the tables of nodes and shards) exchanged with other "
                 "processes, by direction.",
                 "way=\"received\"");

/* A call to a node. */
struct ask {
    struct queue_node node; /* first; in `answered` */
    struct maps *maps;
    uint64_t sent_ms;
    struct gossip_reply reply;
    struct rpc_call call;
};

struct maps {
    const struct node_common *node;
    struct node_table *table;
    struct peers *peers;
    struct node_rpc *rpc;
    uint64_t generation; /* of the table that the gossip state has; the cluster's thread */
    bool removed;        /* atomic */
    uint64_t expected;   /* atomic: maps_expect_tables */
    struct queue answered;
    pthread_mutex_t wake_lock; /* `woken` */
    pthread_cond_t wake;
    bool woken;
    pthread_mutex_t lock; /* the gossip state; taken after the table's */
    struct gossip *gossip;
};

const struct gossip *maps_lock(struct maps *m)
{
    pthread_mutex_lock(&m->lock);
    return m->gossip;
}

void maps_unlock(struct maps *m)
{
    pthread_mutex_unlock(&m->lock);
}

static struct tables *both_lock(struct maps *m)
{
    struct tables *have = node_table_lock(m->table);
    pthread_mutex_lock(&m->lock);
    return have;
}

static void both_unlock(struct maps *m)
{
    pthread_mutex_unlock(&m->lock);
    node_table_unlock(m->table);
}

void maps_wake(struct maps *m)
{
    pthread_mutex_lock(&m->wake_lock);
    m->woken = true;
    pthread_cond_signal(&m->wake);
    pthread_mutex_unlock(&m->wake_lock);
}

void maps_wait(struct maps *m, uint64_t ms)
{
    pthread_mutex_lock(&m->wake_lock);
    if (!m->woken) {
        cond_wait_ms(&m->wake, &m->wake_lock, ms);
    }
    m->woken = false;
    pthread_mutex_unlock(&m->wake_lock);
}

/* --- what the node sees itself --- */

/* With the lock held. */
static void leaders_see(struct maps *m)
{
    const uint32_t n = node_n_shards(m->node);
    for (struct shard_id shard = {0}; shard.v < n; shard.v++) {
        const uint64_t term = volume_term(m->node->volume, shard);
        gossip_see_leader(m->gossip, shard, volume_leader(m->node->volume, shard), term);
    }
}

static enum err rows_give(struct maps *m, struct gossip_row *rows)
{
    struct node_table_row own = {.rpc = ""};
    struct gossip_table table = {
        .rows = rows, .older_programs = node_table_level(m->table) < LEVEL_MANY_NODES, .own_rpc = own.rpc};
    for (struct node_table_row r = {.id = {0}}; table.n < DIR_NODES_ROWS_MAX && node_table_next(m->table, &r);) {
        rows[table.n++] = (struct gossip_row){r.id, r.removed, r.claimed, r.rpc[0] != '\0'};
        if (r.id.v == m->node->self.v) {
            own = r;
        }
    }
    pthread_mutex_lock(&m->lock);
    enum err e = gossip_set_table(m->gossip, &table, clock_mono_ms(m->node->clock));
    pthread_mutex_unlock(&m->lock);
    return e;
}

/* Without memory the next tick tries again. */
static void table_follow(struct maps *m)
{
    const uint64_t generation = node_table_generation(m->table);
    peers_follow_table(m->peers);
    node_rpc_follow_table(m->rpc);
    if (generation == m->generation) {
        return;
    }
    struct gossip_row *rows = mem_calloc(DIR_NODES_ROWS_MAX, sizeof(*rows));
    if (rows != NULL && rows_give(m, rows) == OK) {
        m->generation = generation;
    }
    mem_free(rows);
}

static bool link_check(void *ctx, struct node_id node, struct rpc_ip *out_ip)
{
    const struct maps *m = ctx;
    *out_ip = peers_heard_ip(m->peers, node);
    return peers_is_up(m->peers, node);
}

void maps_tick(struct maps *m)
{
    struct volume_stats stats;
    volume_stats(m->node->volume, &stats);
    const struct gossip_view view = {
        .full = stats.above_watermark, .damage = own_damage_worst(m->node), .link = link_check, .ctx = m};
    table_follow(m);
    pthread_mutex_lock(&m->lock);
    leaders_see(m);
    gossip_tick(m->gossip, &view, clock_mono_ms(m->node->clock));
    pthread_mutex_unlock(&m->lock);
}

/* --- answers of other nodes --- */

static void reply_give(struct maps *m, const struct gossip_reply *reply)
{
    struct tables *have = both_lock(m);
    gossip_take(m->gossip, have, reply);
    both_unlock(m);
}

/* An older program's map has the rows, and the addresses that it hears other nodes from. */
static void whole_map_record(struct maps *m, const Pb__ReadMapResult *map)
{
    for (size_t i = 0; i < map->n_nodes; i++) {
        if (map->nodes[i]->node == m->node->self.v && map->nodes[i]->removed) {
            __atomic_store_n(&m->removed, true, __ATOMIC_RELAXED);
        }
    }
    for (size_t i = 0; i < map->n_states; i++) {
        const struct rpc_ip ip = rpc_ip_parse(map->states[i]->ip);
        peers_suggest_ip(m->peers, (struct node_id){map->states[i]->node}, &ip);
    }
}

/* NULL: the node has given none. */
static const Pb__ReadMapResult *map_of(struct maps *m, const struct ask *a, struct arena *arena)
{
    const struct slice cluster = slice_make(m->node->cluster.b, sizeof(m->node->cluster.b));
    ProtobufCMessage *message;
    if (node_rpc_result(&a->call) != OK ||
        pb_unpack(&pb__read_map_result__descriptor, a->call.reply.meta, arena, &message) != OK) {
        return NULL;
    }
    const Pb__ReadMapResult *map = (const Pb__ReadMapResult *)(const void *)message;
    metric_add(&metric_received, (int64_t)(RPC_HEAD_BYTES + a->call.reply.meta.n));
    if (map->node != a->reply.from.v || !slice_eq(pb_slice(map->cluster_id), cluster)) {
        node_rpc_dial_again(m->rpc, a->reply.from);
        return NULL;
    }
    whole_map_record(m, map);
    return map;
}

static void answer_take(struct maps *m, struct ask *a)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    a->reply.map = map_of(m, a, &arena);
    reply_give(m, &a->reply);
}

/* take may be NULL. */
static void answers_end(struct maps *m, void (*take)(struct maps *m, struct ask *a))
{
    struct queue_node *next;
    for (struct queue_node *q = queue_take(&m->answered); q != NULL; q = next) {
        struct ask *a = (struct ask *)(void *)q;
        next = q->next;
        if (take != NULL) {
            take(m, a);
        }
        rpc_reply_fini(&a->call.reply);
        mem_free(a);
    }
}

static void fetched_take(struct maps *m)
{
    struct tables fresh;
    uint64_t version;
    pthread_mutex_lock(&m->lock);
    const bool whole = gossip_fetched(m->gossip, &fresh, &version);
    pthread_mutex_unlock(&m->lock);
    if (whole) {
        node_table_take(m->table, &fresh, version);
        table_follow(m);
    }
}

/* --- requests to other nodes --- */

static void ask_done(struct rpc_call *call)
{
    struct ask *a = call->user;
    struct maps *m = a->maps;
    a->reply.now_ms = clock_mono_ms(m->node->clock);
    a->reply.wall_ms = clock_wall_ms(m->node->clock);
    a->reply.took_ms = a->reply.now_ms - a->sent_ms;
    (void)queue_push(&m->answered, &a->node);
    maps_wake(m);
}

static enum err ask_send(struct maps *m, const struct gossip_request *r)
{
    SCOPED_BUF(meta, REQUEST_BYTES_MAX);
    TRY(pb_pack(&r->map.base, &meta));
    struct ask *a = mem_zalloc(sizeof(*a));
    TRY_ALLOC(a);
    a->maps = m;
    a->reply.from = r->to;
    a->sent_ms = clock_mono_ms(m->node->clock);
    a->call = (struct rpc_call){.head = {.method = METHOD_MAP,
                                         .request_id = rng_u128(m->node->rng),
                                         .issue_ms = clock_wall_ms(m->node->clock),
                                         .budget_ms = ASK_MS},
                                .meta = buf_slice(&meta),
                                .timeout_ms = ASK_MS,
                                .done = ask_done,
                                .user = a};
    enum err e = node_rpc_send_to(m->rpc, r->to, &a->call);
    if (e != OK) {
        mem_free(a);
        return e;
    }
    metric_add(&metric_sent, (int64_t)(RPC_HEAD_BYTES + meta.len));
    return OK;
}

static bool request_next(struct maps *m, struct gossip_request *out)
{
    const struct node_id expected = {__atomic_exchange_n(&m->expected, 0, __ATOMIC_RELAXED)};
    const struct tables *have = both_lock(m);
    if (expected.v != 0) {
        gossip_expect_tables(m->gossip, expected);
    }
    const bool due = gossip_next(m->gossip, have, out);
    both_unlock(m);
    return due;
}

void maps_run(struct maps *m)
{
    answers_end(m, answer_take);
    fetched_take(m);
    for (struct gossip_request r; request_next(m, &r);) {
        if (r.to_rpc[0] != '\0') {
            node_rpc_learn(m->rpc, r.to, r.to_rpc);
        }
        if (ask_send(m, &r) != OK) {
            reply_give(m, &(struct gossip_reply){.from = r.to});
        }
    }
}

void maps_expect_tables(struct maps *m, struct node_id from)
{
    __atomic_store_n(&m->expected, from.v, __ATOMIC_RELAXED);
    maps_wake(m);
}

/* --- requests of others --- */

enum err maps_answer(struct maps *m, const Pb__MapSince *since, struct arena *arena, Pb__ReadMapResult *out)
{
    const struct tables *have = both_lock(m);
    if (since->leaders) {
        leaders_see(m);
    }
    const bool behind = since->requester_tables > have->version;
    enum err e = gossip_answer(m->gossip, have, since, arena, out);
    both_unlock(m);
    if (behind) {
        maps_wake(m);
    }
    return e;
}

void maps_count_answered(size_t request_bytes, size_t answer_bytes)
{
    metric_add(&metric_received, (int64_t)(RPC_HEAD_BYTES + request_bytes));
    metric_add(&metric_sent, (int64_t)(RPC_HEAD_BYTES + answer_bytes));
}

bool maps_say_removed(const struct maps *m)
{
    return __atomic_load_n(&m->removed, __ATOMIC_RELAXED);
}

/* --- life --- */

enum err maps_new(const struct node_common *n, struct node_table *table, struct peers *peers, struct node_rpc *rpc,
                  struct maps **out)
{
    const struct gossip_config cfg = {.self = n->self,
                                      .run = rng_u64(n->rng) | 1,
                                      .sequence = clock_wall_ms(n->clock),
                                      .level = n->level_known,
                                      .shards_max = SHARDS_MAX};
    struct maps *m = mem_zalloc(sizeof(*m));
    if (m == NULL || gossip_new(&cfg, &m->gossip) != OK) {
        mem_free(m);
        return ERR_NOMEM;
    }
    m->node = n;
    m->table = table;
    m->peers = peers;
    m->rpc = rpc;
    queue_init(&m->answered);
    pthread_mutex_init(&m->wake_lock, NULL);
    pthread_cond_init(&m->wake, NULL);
    pthread_mutex_init(&m->lock, NULL);
    *out = m;
    return OK;
}

void maps_free(struct maps *m)
{
    if (m == NULL) {
        return;
    }
    answers_end(m, NULL);
    gossip_free(m->gossip);
    pthread_mutex_destroy(&m->lock);
    pthread_cond_destroy(&m->wake);
    pthread_mutex_destroy(&m->wake_lock);
    mem_free(m);
}
