/* Calls from threads that may block. */
#include "frontend/backend/backend_internal.h"
#include "proto/base/rng.h"

#define QUERY_TIMEOUT_MS 2000

static enum err call_make(const struct backend *b, enum method method, const ProtobufCMessage *request,
                          struct arena *arena, struct rpc_call *out)
{
    size_t n = protobuf_c_message_get_packed_size(request);
    uint8_t *meta = arena_alloc(arena, n + 1);
    if (meta == NULL) {
        return ERR_LIMIT;
    }
    protobuf_c_message_pack(request, meta);
    *out = (struct rpc_call){.head = {.method = (uint16_t)method,
                                      .request_id = rng_u128(rng_system()),
                                      .issue_ms = backend_wall_ms(b),
                                      .budget_ms = QUERY_TIMEOUT_MS},
                             .meta = slice_make(meta, n),
                             .timeout_ms = QUERY_TIMEOUT_MS};
    return OK;
}

/* Releases the call's reply. e: how the call has ended. */
static enum err reply_take(struct rpc_call *call, enum err e, struct arena *arena, ProtobufCMessage **out)
{
    if (e == OK && out != NULL) {
        ProtobufCAllocator alloc = backend_allocator(arena);
        const struct slice meta = call->reply.meta;
        *out = protobuf_c_message_unpack(method_info(call->head.method)->reply, &alloc, meta.n, meta.p);
        e = *out == NULL ? ERR_CORRUPT : OK;
    }
    rpc_reply_fini(&call->reply);
    return e;
}

enum err backend_query(struct backend *b, struct shard_id shard, enum method method, const ProtobufCMessage *request,
                       struct arena *arena, ProtobufCMessage **out)
{
    struct node_route route = {.shard = shard};
    struct rpc_call call;
    TRY(call_make(b, method, request, arena, &call));
    call.head.shard = shard;
    return reply_take(&call, nodes_call(b->nodes, &route, &call), arena, out);
}

static void query_done(struct rpc_call *call)
{
    (void)sem_post(call->user);
}

enum err backend_query_begin(struct backend *b, uint64_t node, enum method method, const ProtobufCMessage *request,
                             struct arena *arena, struct backend_pending_query *out)
{
    TRY(call_make(b, method, request, arena, &out->call));
    TRY(nodes_take_node(b->nodes, node, &out->route));
    (void)sem_init(&out->done, 0, 0);
    out->call.done = query_done;
    out->call.user = &out->done;
    enum err e = rpc_client_send(out->route.client, &out->call);
    if (e != OK) {
        (void)sem_destroy(&out->done);
        nodes_give(b->nodes, &out->route);
    }
    return e;
}

enum err backend_query_end(struct backend *b, struct backend_pending_query *a, struct arena *arena,
                           ProtobufCMessage **out)
{
    while (sem_wait(&a->done) != 0) {
    }
    (void)sem_destroy(&a->done);
    if (a->call.status == ERR_TIMEOUT) {
        nodes_suspect(b->nodes, &a->route);
    }
    nodes_give(b->nodes, &a->route);
    return reply_take(&a->call, a->call.status != OK ? a->call.status : a->call.reply.head.status, arena, out);
}
