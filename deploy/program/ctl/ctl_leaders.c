#include "deploy/program/ctl/ctl_leaders.h"

#include <pthread.h>
#include <stdio.h>

#include "deploy/program/cluster_tls.h"
#include "deploy/program/verbs/audit.h"
#include "deploy/program/server_config.h"
#include "proto/base/clock.h"
#include "proto/base/fault.h"
#include "proto/base/mem.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "storage/directory/nodes.h"
#include "storage/mailbox/pb.h"
#include "deploy/program/ctl/ctl.h"

#define PEERS (2 * VERB_LEADERS_CALLERS_MAX)
#define CALL_MS 20000
#define GREET_MS 2000
#define UNREACHED_MS 30000 /* until a node that did not answer is dialed again */
#define MAP_MS 5000
#define MAP_AFTER_ERROR_MS 200
#define WHY_BYTES_MAX (64 * 1024)

/* A connection to one node. */
struct peer {
    uint64_t node; /* 0: the place is free */
    struct rpc_client *client;
    bool greeting;    /* one thread finds out who answers there */
    bool greeted;     /* it is that node of this cluster */
    uint64_t used_ms; /* or when its greeting failed */
    uint32_t users;
};

struct address {
    uint64_t node;
    char rpc[DIR_NODE_ADDRESS_BYTES_MAX + 1];
};

struct ctl_leaders {
    struct rpc_tls *tls;
    struct rpc_tls *own_tls;
    struct u128 cluster;
    struct peer entry; /* the node that the command was given */
    pthread_mutex_t lock;
    pthread_cond_t greeted;
    struct peer peers[PEERS];
    uint64_t map_ms; /* when the map was last asked for */
    bool failed;     /* a call has since */
    size_t n_addresses;
    struct address addresses[DIR_NODES_ROWS_MAX];
    uint64_t leaders[SHARDS_MAX + 1];
};

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_system());
}

static void map_keep(struct ctl_leaders *l, const Pb__ReadMapResult *map)
{
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < map->n_leaders && i <= SHARDS_MAX; i++) {
        l->leaders[i] = map->leaders[i];
    }
    l->n_addresses = 0;
    for (size_t i = 0; i < map->n_nodes && l->n_addresses < DIR_NODES_ROWS_MAX; i++) {
        struct address *a = &l->addresses[l->n_addresses];
        a->node = map->nodes[i]->node;
        snprintf(a->rpc, sizeof(a->rpc), "%s", map->nodes[i]->rpc);
        l->n_addresses += !map->nodes[i]->removed && a->rpc[0] != '\0';
    }
    pthread_mutex_unlock(&l->lock);
}

uint64_t ctl_leaders_get(struct ctl_leaders *l, struct shard_id shard)
{
    pthread_mutex_lock(&l->lock);
    uint64_t node = shard.v <= SHARDS_MAX ? l->leaders[shard.v] : 0;
    pthread_mutex_unlock(&l->lock);
    return node;
}

/* --- one call --- */

static enum err reply_take(struct verb *v, const struct verb_exchange *x, const struct rpc_reply *reply)
{
    TRY(reply->head.status);
    if (x->out_reply != NULL) {
        TRY(pb_unpack_stored(method_info(x->method)->reply, reply->meta, &v->arena, x->out_reply));
    }
    if (x->out_attach != NULL) {
        return buf_append_slice(x->out_attach, reply->attach);
    }
    return OK;
}

static enum err call_once(struct verb *v, struct rpc_client *client, const struct verb_exchange *x, uint32_t timeout_ms)
{
    SCOPED_BUF(meta, RPC_FRAME_BYTES_MAX);
    TRY(verb_audit_pack(v->audit, x->method, &meta));
    TRY(pb_pack(x->message, &meta));
    struct rpc_call call = {.head = {.method = (uint16_t)x->method,
                                     .forward = true,
                                     .shard = x->shard,
                                     .request_id = rng_u128(rng_system()),
                                     .issue_ms = clock_wall_ms(clock_system()),
                                     .budget_ms = timeout_ms},
                            .meta = buf_slice(&meta),
                            .timeout_ms = timeout_ms};
    TRY(rpc_client_call(client, &call));
    enum err e = reply_take(v, x, &call.reply);
    rpc_reply_fini(&call.reply);
    return e;
}

/* --- connections --- */

static enum err peer_client_open(const struct ctl_leaders *l, const char *url, struct rpc_client **out)
{
    const struct rpc_client_config cfg = {.url = url, .inflight_max = 2 * PEERS, .tls = l->tls};
    SCOPED_BUF(quiet, WHY_BYTES_MAX);
    return rpc_client_open(&cfg, out, &quiet);
}

/* Seen from this machine, a node's address may lead to another cluster. */
static bool peer_greet(const struct ctl_leaders *l, struct verb *v, struct peer *p, const char *url)
{
    Pb__MapSince nothing = PB__MAP_SINCE__INIT;
    Pb__ReadMap req = PB__READ_MAP__INIT;
    ProtobufCMessage *reply = NULL;
    const struct verb_exchange x = {.method = METHOD_MAP, .message = &req.base, .out_reply = &reply};
    req.since = &nothing;
    if (p->client != NULL) {
        rpc_client_close(p->client);
        p->client = NULL;
    }
    if (peer_client_open(l, url, &p->client) != OK || call_once(v, p->client, &x, GREET_MS) != OK) {
        return false;
    }
    const Pb__ReadMapResult *map = (const Pb__ReadMapResult *)(const void *)reply;
    return map->node == p->node && slice_eq(pb_slice(map->cluster_id), slice_make(l->cluster.b, sizeof(l->cluster.b)));
}

/* The node's place, or else the one that has been unused for longest. There are more places than callers. */
static struct peer *peer_find(struct ctl_leaders *l, uint64_t node)
{
    struct peer *spare = NULL;
    for (struct peer *p = l->peers; p < l->peers + PEERS; p++) {
        if (p->node == node) {
            return p;
        }
        if (p->users == 0 && (spare == NULL || p->used_ms < spare->used_ms)) {
            spare = p;
        }
    }
    return spare;
}

static const struct address *address_find(const struct ctl_leaders *l, uint64_t node)
{
    for (size_t i = 0; i < l->n_addresses; i++) {
        if (l->addresses[i].node == node) {
            return &l->addresses[i];
        }
    }
    return NULL;
}

static bool peer_is_up(const struct peer *p)
{
    return p->greeted && rpc_client_connected(p->client);
}

/* With the lock held, which it gives up while it greets or waits for another thread's greeting. NULL: the node is not
 * reached. */
static struct peer *peer_reach(struct ctl_leaders *l, struct verb *v, uint64_t node)
{
    const struct address *found = address_find(l, node);
    if (found == NULL) {
        return NULL;
    }
    struct peer *p = peer_find(l, node);
    if (p == NULL) {
        return NULL;
    }
    const struct address address = *found;
    bool due = p->node != node || (!p->greeted && !p->greeting && now_ms() >= p->used_ms + UNREACHED_MS);
    p->users++;
    if (due) {
        *p = (struct peer){.node = node, .client = p->client, .greeting = true, .users = p->users};
        pthread_mutex_unlock(&l->lock);
        bool greeted = peer_greet(l, v, p, address.rpc);
        pthread_mutex_lock(&l->lock);
        *p = (struct peer){
            .node = node, .client = p->client, .greeted = greeted, .used_ms = now_ms(), .users = p->users};
        pthread_cond_broadcast(&l->greeted);
    }
    while (p->greeting) {
        pthread_cond_wait(&l->greeted, &l->lock);
    }
    p->users--;
    if (!peer_is_up(p)) {
        return NULL;
    }
    return p;
}

/* Any node passes a request on. */
static struct peer *peer_any(struct ctl_leaders *l, struct verb *v)
{
    if (peer_is_up(&l->entry) || l->n_addresses <= 1) {
        return &l->entry;
    }
    for (struct peer *p = l->peers; p < l->peers + PEERS; p++) {
        if (peer_is_up(p)) {
            return p;
        }
    }
    struct peer *p = peer_reach(l, v, l->addresses[rng_below(rng_system(), l->n_addresses)].node);
    if (p == NULL) {
        return &l->entry;
    }
    return p;
}

static struct peer *peer_take(struct ctl_leaders *l, struct verb *v, struct shard_id shard)
{
    const uint64_t leader = ctl_leaders_get(l, shard);
    pthread_mutex_lock(&l->lock);
    struct peer *p = leader == l->entry.node ? NULL : peer_reach(l, v, leader);
    if (p == NULL) {
        p = peer_any(l, v);
    }
    p->users++;
    p->used_ms = now_ms();
    pthread_mutex_unlock(&l->lock);
    return p;
}

static void peer_give_back(struct ctl_leaders *l, struct peer *p, enum err e)
{
    pthread_mutex_lock(&l->lock);
    p->users--;
    l->failed = l->failed || e != OK;
    pthread_mutex_unlock(&l->lock);
}

/* --- calls --- */

enum err ctl_leaders_map(struct ctl_leaders *l, struct verb *v, const Pb__ReadMapResult **out)
{
    struct rpc_client *own = v->client;
    struct peer *p = peer_take(l, v, (struct shard_id){0});
    v->client = p->client;
    enum err e = verb_map(v, out);
    v->client = own;
    peer_give_back(l, p, e);
    TRY(e);
    map_keep(l, *out);
    return OK;
}

static bool map_is_due(struct ctl_leaders *l)
{
    pthread_mutex_lock(&l->lock);
    bool due = now_ms() >= l->map_ms + (l->failed ? MAP_AFTER_ERROR_MS : MAP_MS);
    if (due) {
        l->map_ms = now_ms();
        l->failed = false;
    }
    pthread_mutex_unlock(&l->lock);
    return due;
}

enum err ctl_leaders_call(struct ctl_leaders *l, struct verb *v, const struct verb_exchange *x)
{
    const Pb__ReadMapResult *map;
    if (map_is_due(l)) {
        (void)!ctl_leaders_map(l, v, &map); /* the last one may do */
    }
    if (x->method <= METHOD_WRITE_MAX) {
        fault_pass(FAULT_CTL_WRITE);
    }
    struct peer *p = peer_take(l, v, x->shard);
    enum err e = call_once(v, p->client, x, rpc_client_connected(p->client) ? CALL_MS : GREET_MS);
    peer_give_back(l, p, e);
    return e;
}

/* --- life --- */

/* A command that was given a data directory calls other nodes with the certificate of the node that runs there, if it
 * may read that. */
static void tls_find(struct ctl_leaders *l, const struct verb *v)
{
    SCOPED(config_fini) struct config cfg = {0};
    SCOPED_BUF(quiet, WHY_BYTES_MAX);
    l->tls = v->tls;
    if (!ctl_of(v)->by_url && server_config_load(ctl_of(v)->options, ctl_of(v)->data_dir, &cfg, &quiet) == OK &&
        cluster_tls_open(&cfg, CLUSTER_SIDE_FRONTEND, &l->own_tls, &quiet) == OK) {
        l->tls = l->own_tls;
    }
}

static enum err leaders_begin(struct ctl_leaders *l, struct verb *v)
{
    const Pb__ReadMapResult *map;
    const struct rpc_client_config entry = {.url = v->url, .inflight_max = 2 * PEERS, .tls = v->tls};
    SCOPED_BUF(quiet, WHY_BYTES_MAX);
    TRY(verb_map(v, &map));
    if (map->cluster_id.len != sizeof(l->cluster.b)) {
        return ERR_PROTOCOL;
    }
    memcpy(l->cluster.b, map->cluster_id.data, sizeof(l->cluster.b));
    map_keep(l, map);
    l->map_ms = now_ms();
    l->entry = (struct peer){.node = map->node, .greeted = true};
    if (l->n_addresses > 1) {
        tls_find(l, v);
    }
    return rpc_client_open(&entry, &l->entry.client, &quiet);
}

enum err ctl_leaders_open(struct verb *v, struct ctl_leaders **out)
{
    struct ctl_leaders *l = mem_zalloc(sizeof(*l));
    if (l == NULL) {
        return ERR_NOMEM;
    }
    pthread_mutex_init(&l->lock, NULL);
    pthread_cond_init(&l->greeted, NULL);
    enum err e = leaders_begin(l, v);
    if (e != OK) {
        ctl_leaders_close(l);
        return e;
    }
    *out = l;
    return OK;
}

void ctl_leaders_close(struct ctl_leaders *l)
{
    if (l == NULL) {
        return;
    }
    for (struct peer *p = l->peers; p < l->peers + PEERS; p++) {
        if (p->client != NULL) {
            rpc_client_close(p->client);
        }
    }
    if (l->entry.client != NULL) {
        rpc_client_close(l->entry.client);
    }
    rpc_tls_close(l->own_tls);
    pthread_cond_destroy(&l->greeted);
    pthread_mutex_destroy(&l->lock);
    mem_free(l);
}
