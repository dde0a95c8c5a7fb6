#include "deploy/program/verbs/cluster/nodes.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "deploy/program/verbs/audit.h"
#include "proto/base/clock.h"
#include "proto/base/fault.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/rpc/socket.h"
#include "storage/apply/restoring.h"
#include "storage/mailbox/pb.h"

#define CALL_MS 20000
#define RETRY_MS 200
#define PROBE_MS 2000
#define RESTORED_MS 1000 /* for the map to say that a restore has ended */

static void *arena_proto_alloc(void *ctx, size_t n)
{
    return arena_alloc(ctx, n);
}

static void arena_proto_free(void *ctx, void *p)
{
    (void)ctx;
    (void)p;
}

/* A plain port answers REQ's greeting with REP's, or an older node with that of the old wire. One that wants TLS
 * answers with an alert or hangs up, and the calls would be tried again until their time is over. */
static bool wants_tls(const char *url)
{
    static const uint8_t greeting[] = {0, 'S', 'P', 0, 0, 0x30, 0, 0};
    uint8_t first = 0;
    int fd;
    if (rpc_socket_connect(url, NULL, PROBE_MS, -1, &fd) != 0) {
        return false;
    }
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    bool answered =
        write(fd, greeting, sizeof(greeting)) == (ssize_t)sizeof(greeting) && poll(&readable, 1, PROBE_MS) == 1;
    bool plain = !answered || (read(fd, &first, 1) == 1 && (first == 0 || first == 'P'));
    rpc_socket_close(fd);
    return !plain;
}

static enum err client_open(struct verb *v)
{
    if (v->client != NULL) {
        return OK;
    }
    /* If there is no node at all, this says so at once instead of waiting. */
    static const char ipc[] = "ipc://";
    if (strncmp(v->url, ipc, sizeof(ipc) - 1) == 0 && access(v->url + sizeof(ipc) - 1, R_OK | W_OK) != 0) {
        fprintf(stderr, "pillarbox ctl: %s: %s%s\n", v->url + sizeof(ipc) - 1, strerror(errno),
                errno == ENOENT ? " (no node runs on this data directory)" : "");
        return ERR_UNAVAILABLE;
    }
    if (v->tls == NULL && rpc_url_is_tcp(v->url) && wants_tls(v->url)) {
        fprintf(stderr,
                "pillarbox ctl: %s wants TLS: --set cluster.certificate=FILE --set cluster.key=FILE --set "
                "cluster.node_ca=FILE, or --config with them\n",
                v->url);
        return ERR_TLS;
    }
    SCOPED_BUF(why, 4096);
    struct rpc_client_config cfg = {.url = v->url, .inflight_max = 16, .tls = v->tls};
    enum err e = rpc_client_open(&cfg, &v->client, &why);
    if (e != OK) {
        struct slice w = buf_slice(&why);
        fprintf(stderr, "pillarbox ctl: %s: %.*s\n", v->url, (int)w.n, (const char *)w.p);
    }
    return e;
}

static bool client_temporary(enum err e)
{
    return e == ERR_UNAVAILABLE || e == ERR_NOT_LEADER || e == ERR_CLOSED || e == ERR_TIMEOUT || e == ERR_OVERLOAD;
}

static enum err client_unpack(struct verb *v, enum method method, struct slice meta, ProtobufCMessage **out)
{
    const struct method_info *info = method_info(method);
    ProtobufCAllocator alloc = {arena_proto_alloc, arena_proto_free, &v->arena};
    if (out == NULL || info == NULL || info->reply == NULL) {
        return OK;
    }
    *out = protobuf_c_message_unpack(info->reply, &alloc, meta.n, meta.p);
    if (*out == NULL) {
        return ERR_CORRUPT;
    }
    return OK;
}

static void pause_ms(uint64_t ms)
{
    struct timespec ts = {.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000};
    nanosleep(&ts, NULL);
}

static enum err take_reply(struct verb *v, const struct verb_exchange *x, const struct rpc_reply *reply)
{
    TRY(reply->head.status);
    TRY(client_unpack(v, x->method, reply->meta, x->out_reply));
    if (x->out_attach != NULL) {
        return buf_append_slice(x->out_attach, reply->attach);
    }
    return OK;
}

enum err verb_call(struct verb *v, struct shard_id shard, struct account_id account, enum method method,
                   const ProtobufCMessage *message, ProtobufCMessage **out_reply)
{
    const struct verb_exchange x = {
        .shard = shard, .account = account, .method = method, .message = message, .out_reply = out_reply};
    return verb_exchange(v, &x);
}

/* Asks once. If the account has moved, *io_shard is its new shard, in which to ask again. */
static enum err exchange_once(struct verb *v, const struct verb_exchange *x, struct rpc_call *call,
                              struct shard_id *io_shard)
{
    TRY(rpc_client_call(v->client, call));
    TRY(call->status);
    enum err e = ERR_UNAVAILABLE;
    if (call->reply.head.status == ERR_MOVED && call->reply.head.hint != 0) {
        io_shard->v = (uint32_t)call->reply.head.hint;
    } else {
        e = take_reply(v, x, &call->reply);
    }
    rpc_reply_fini(&call->reply);
    return e;
}

/* A restore takes longer than a call can wait. Says so on stderr. */
static bool is_closed_by_restore(struct verb *v, enum method method)
{
    const Pb__ReadMapResult *map;
    if (method == METHOD_MAP || restoring_allows(method) || verb_map(v, &map) != OK || map->cluster == NULL ||
        !map->cluster->restoring) {
        return false;
    }
    fprintf(stderr, "pillarbox ctl: the cluster is being restored, and serves nobody until that has ended\n");
    return true;
}

static enum err exchange_retry(struct verb *v, const struct verb_exchange *x, struct slice meta)
{
    const uint64_t began_ms = clock_mono_ms(clock_system());
    struct shard_id shard = x->shard;
    struct u128 id = x->request_id != NULL ? *x->request_id : rng_u128(rng_system());
    uint64_t issue = clock_wall_ms(clock_system());
    for (;;) {
        struct rpc_call call = {.head = {.method = (uint16_t)x->method,
                                         .forward = true,
                                         .shard = shard,
                                         .account = x->account,
                                         .request_id = id,
                                         .issue_ms = issue,
                                         .budget_ms = CALL_MS},
                                .meta = meta,
                                .attach = x->attach,
                                .timeout_ms = CALL_MS};
        enum err e = exchange_once(v, x, &call, &shard);
        if (client_temporary(e) && x->method != METHOD_MAP && verb_no_majority(v, shard)) {
            return ERR_UNAVAILABLE;
        }
        if (e == ERR_UNAVAILABLE && clock_mono_ms(clock_system()) >= began_ms + RESTORED_MS &&
            is_closed_by_restore(v, x->method)) {
            return e;
        }
        v->unanswered = client_temporary(e);
        if (!client_temporary(e) || clock_mono_ms(clock_system()) + RETRY_MS > began_ms + CALL_MS) {
            return e;
        }
        pause_ms(RETRY_MS);
    }
}

static enum err exchange_send(struct verb *v, const struct verb_exchange *x)
{
    SCOPED_BUF(meta, RPC_FRAME_BYTES_MAX);
    TRY(client_open(v));
    TRY(verb_audit_pack(v->audit, x->method, &meta));
    if (x->message != NULL) {
        TRY(pb_pack(x->message, &meta));
    }
    return exchange_retry(v, x, buf_slice(&meta));
}

enum err verb_exchange(struct verb *v, const struct verb_exchange *x)
{
    if (x->method <= METHOD_WRITE_MAX) {
        fault_pass(FAULT_CTL_WRITE);
    }
    enum err e = exchange_send(v, x);
    verb_audit_answered(v->audit, x->method, e);
    return e;
}

enum err verb_shards(struct verb *v, uint32_t *out_shards)
{
    if (v->shards == 0) {
        const Pb__ReadMapResult *map;
        TRY(verb_map(v, &map));
        v->shards = map->shards;
    }
    *out_shards = v->shards;
    return OK;
}
