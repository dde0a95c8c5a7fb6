#include "deploy/program/cluster_join.h"

#include <stdio.h>
#include <string.h>

#include "deploy/program/roles.h"
#include "deploy/program/service/notify.h"
#include "proto/base/arena.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/rpc/client.h"
#include "proto/rpc/level.h"
#include "proto/rpc/method.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/node/node_dir.h"

#define POLL_MS 500
#define MAP_MS 500
#define CLAIM_MS 1000
#define HOPS_MAX 3
#define ARENA_BYTES ((size_t)16 << 20)
#define SHARDS_MAX UINT16_MAX

struct join {
    const struct config *cfg;
    const struct rpc_tls *tls;
    struct cluster_addresses self;
    struct u128 token;
    struct arena arena; /* of one attempt */
    enum err said;      /* the last refusal that was logged */
};

/* --- addresses --- */

/* Copies the first address of a list. */
static bool join_first(char out[CLUSTER_ADDRESS_BYTES_MAX], const char *given, const char *fallback)
{
    const char *from = given[0] != '\0' ? given : fallback;
    from += strspn(from, ", ");
    int n = (int)strcspn(from, ", ");
    return snprintf(out, CLUSTER_ADDRESS_BYTES_MAX, "%.*s", n, from) < CLUSTER_ADDRESS_BYTES_MAX;
}

enum err cluster_addresses(const struct config *c, struct cluster_addresses *out)
{
    bool fits = join_first(out->peer, c->cluster_peer_address, c->cluster_peer_listen) &&
                join_first(out->rpc, c->cluster_rpc_address, c->storage_listen) &&
                join_first(out->events, c->cluster_events_address, c->storage_publish);
    if (!fits) {
        return ERR_LIMIT;
    }
    return OK;
}

/* --- questions to the cluster --- */

struct question {
    const char *url;
    enum method method;
    const ProtobufCMessage *request;
    uint32_t timeout_ms;
};

static enum err reply_take(struct join *j, const struct question *q, struct rpc_call *call, uint64_t *out_hint,
                           ProtobufCMessage **out)
{
    enum err e = call->reply.head.status;
    *out_hint = call->reply.head.hint;
    if (e != OK) {
        rpc_reply_fini(&call->reply);
        return e;
    }
    e = pb_unpack(method_info(q->method)->reply, call->reply.meta, &j->arena, out);
    rpc_reply_fini(&call->reply);
    if (e == ERR_INVAL) {
        return ERR_CORRUPT;
    }
    return e;
}

static enum err ask_linked(struct join *j, const struct question *q, struct rpc_client *client, uint64_t *out_hint,
                           ProtobufCMessage **out)
{
    SCOPED_BUF(meta, 64 * 1024);
    enum err e = pb_pack(q->request, &meta);
    struct rpc_call call = {.head = {.method = (uint16_t)q->method,
                                     .request_id = rng_u128(rng_system()),
                                     .issue_ms = clock_wall_ms(clock_system()),
                                     .budget_ms = q->timeout_ms},
                            .meta = buf_slice(&meta),
                            .timeout_ms = q->timeout_ms};
    if (e != OK) {
        return e;
    }
    TRY(rpc_client_call(client, &call));
    TRY(call.status);
    return reply_take(j, q, &call, out_hint, out);
}

static enum err join_ask(struct join *j, const struct question *q, uint64_t *out_hint, ProtobufCMessage **out)
{
    struct rpc_client *client;
    struct rpc_client_config cfg = {.url = q->url, .inflight_max = 1, .tls = j->tls};
    *out_hint = 0;
    SCOPED_BUF(why, 1024);
    enum err e = rpc_client_open(&cfg, &client, &why);
    if (e != OK) {
        log_warn("cluster.seed", "an address of the cluster cannot be used", LOG_STR("url", q->url),
                 LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
        return e;
    }
    e = ask_linked(j, q, client, out_hint, out);
    rpc_client_close(client);
    return e;
}

/* --- the claim --- */

/* Where a node takes requests: the seed itself, or what its table says. NULL: not known. */
static const char *node_url(const Pb__ReadMapResult *map, uint64_t node, const char *seed)
{
    if (node != 0 && node == map->node) {
        return seed;
    }
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *r = map->nodes[i];
        if (r->node == node && !r->removed && r->rpc[0] != '\0') {
            return r->rpc;
        }
    }
    return NULL;
}

static enum err join_claim(struct join *j, const Pb__ReadMapResult *map, const char *seed, uint64_t *out_node)
{
    Pb__OpNodeClaim op = PB__OP_NODE_CLAIM__INIT;
    uint64_t leader = map->n_leaders > 0 ? map->leaders[0] : 0;
    op.peer = j->self.peer;
    op.rpc = j->self.rpc;
    op.events = j->self.events;
    op.level = LEVEL_NOW;
    op.token = pb_bytes(slice_make(j->token.b, sizeof(j->token.b)));
    for (unsigned hop = 0; hop < HOPS_MAX; hop++) {
        ProtobufCMessage *reply;
        struct question q = {node_url(map, leader, seed), METHOD_NODE_CLAIM, &op.base, CLAIM_MS};
        if (q.url == NULL) {
            return ERR_UNAVAILABLE;
        }
        enum err e = join_ask(j, &q, &leader, &reply);
        if (e == ERR_NOT_LEADER) {
            continue;
        }
        if (e != OK) {
            return e;
        }
        *out_node = ((const Pb__OpNodeClaimResult *)(const void *)reply)->node;
        return OK;
    }
    return ERR_NOT_LEADER;
}

static enum err try_seed(struct join *j, const char *seed, struct node_identity *out)
{
    Pb__ReadMap req = PB__READ_MAP__INIT;
    ProtobufCMessage *reply;
    uint64_t hint;
    uint64_t node = 0;
    struct question q = {seed, METHOD_MAP, &req.base, MAP_MS};
    TRY(join_ask(j, &q, &hint, &reply));
    const Pb__ReadMapResult *map = (const Pb__ReadMapResult *)(const void *)reply;
    if (map->cluster_id.len != sizeof(out->cluster.b) || map->shards == 0 || map->shards > SHARDS_MAX) {
        return ERR_CORRUPT;
    }
    TRY(join_claim(j, map, seed, &node));
    if (node == 0) {
        return ERR_CORRUPT;
    }
    memcpy(out->cluster.b, map->cluster_id.data, sizeof(out->cluster.b));
    out->node.v = node;
    out->shards = map->shards;
    out->made = false;
    out->level = LEVEL_FIRST;
    return OK;
}

static void say_refusal(struct join *j, const char *seed, enum err e)
{
    if (e == j->said) {
        return;
    }
    j->said = e;
    if (e == ERR_NOTFOUND) {
        log_info("cluster.wait", "the cluster does not know this peer address yet: pillarbox ctl node add",
                 LOG_STR("peer", j->self.peer), LOG_STR("seed", seed));
    } else if (e == ERR_UNSUPPORTED) {
        log_warn("cluster.wait", "the cluster uses what this program does not know yet: run its version",
                 LOG_U64("knows", LEVEL_NOW), LOG_STR("seed", seed));
    } else if (e == ERR_EXISTS) {
        log_warn("cluster.wait",
                 "another data directory has this peer address; if that is lost: pillarbox ctl node add --replace",
                 LOG_STR("peer", j->self.peer), LOG_STR("seed", seed));
    } else {
        log_info("cluster.wait", "a seed did not take this node; it will be asked again", LOG_STR("seed", seed),
                 LOG_ERR(e));
    }
}

static enum err join_adopt(const struct join *j, const struct node_identity *id, struct buf *why)
{
    char hex[33];
    TRY(node_dir_adopt(j->cfg->data_dir, id, why));
    u128_hex(&id->cluster, hex);
    log_info("cluster.joined", "this data directory is a node of the cluster", LOG_STR("cluster", hex),
             LOG_U64("node", id->node.v), LOG_STR("peer", j->self.peer));
    return OK;
}

/* Asks each seed. OK without an identity: the cluster does not take this node yet. */
static enum err try_seeds(struct join *j, struct buf *why)
{
    char list[1024];
    char *save = NULL;
    snprintf(list, sizeof(list), "%s", j->cfg->cluster_seeds);
    for (const char *seed = strtok_r(list, ", ", &save); seed != NULL; seed = strtok_r(NULL, ", ", &save)) {
        struct node_identity id;
        arena_reset(&j->arena);
        enum err e = try_seed(j, seed, &id);
        if (e == OK) {
            return join_adopt(j, &id, why);
        }
        say_refusal(j, seed, e);
        if (signals_stop_wait(0)) {
            return ERR_SHUTDOWN;
        }
    }
    return OK;
}

/* --- waiting --- */

static bool has_identity(const char *data_dir)
{
    struct node_identity id;
    SCOPED_BUF(quiet, 1024);
    enum err e = node_dir_read(data_dir, &id, &quiet);
    return e != ERR_NOTFOUND; /* if node.id cannot be read, node_start reports it */
}

bool cluster_is_new(const struct config *c)
{
    return !has_identity(c->data_dir);
}

bool cluster_must_wait(const struct config *c)
{
    return strcmp(c->cluster_start, "wait") == 0 && cluster_is_new(c);
}

static enum err join_explain(struct buf *why, enum err e, const char *what)
{
    enum err ignored = buf_append_str(why, what);
    (void)ignored; /* the error is enough */
    return e;
}

static enum err join_init(struct join *j, const struct config *c, struct buf *why)
{
    enum err e = cluster_addresses(c, &j->self);
    if (e != OK) {
        return join_explain(why, e, "an address of this node is too long");
    }
    if (c->cluster_seeds[0] != '\0' && j->self.peer[0] == '\0') {
        return join_explain(why, ERR_INVAL, "cluster.seeds needs cluster.peer_listen: its address is this node's name");
    }
    if (c->cluster_seeds[0] == '\0') {
        return OK;
    }
    return node_dir_claim_token(c->data_dir, &j->token, why);
}

static enum err wait_identity(struct join *j, struct buf *why)
{
    const struct config *c = j->cfg;
    while (!has_identity(c->data_dir)) {
        if (c->cluster_seeds[0] != '\0') {
            TRY(try_seeds(j, why));
        }
        if (!has_identity(c->data_dir) && signals_stop_wait(POLL_MS)) {
            return ERR_SHUTDOWN;
        }
    }
    return OK;
}

enum err cluster_wait(const struct config *c, const struct rpc_tls *tls, struct buf *why)
{
    struct join j = {.cfg = c, .tls = tls, .said = OK};
    TRY(join_init(&j, c, why));
    const char *waits = "waits for `pillarbox ctl cluster init` here";
    if (c->cluster_seeds[0] != '\0') {
        waits = "waits for `pillarbox ctl node add` on the cluster, or `pillarbox ctl cluster init` here";
    }
    notify_status(waits, slice_str(""));
    log_info("cluster.wait", waits, LOG_STR("data_dir", c->data_dir), LOG_STR("peer", j.self.peer),
             LOG_STR("seeds", c->cluster_seeds));
    arena_init(&j.arena, ARENA_BYTES);
    enum err e = wait_identity(&j, why);
    arena_fini(&j.arena);
    return e;
}
