/* Calls from threads that may block. */
#include "frontend/session/backend_internal.h"
#include "proto/base/rng.h"

#define ASK_TIMEOUT_MS 2000

enum err backend_ask(struct backend *b, struct shard_id shard, enum method method, const ProtobufCMessage *request,
                     struct arena *arena, ProtobufCMessage **out)
{
    size_t n = protobuf_c_message_get_packed_size(request);
    uint8_t *meta = arena_alloc(arena, n + 1);
    if (meta == NULL) {
        return ERR_LIMIT;
    }
    protobuf_c_message_pack(request, meta);
    struct node_route route = {.shard = shard};
    struct rpc_call call = {.head = {.method = (uint16_t)method,
                                     .shard = shard,
                                     .request_id = rng_u128(rng_system()),
                                     .issue_ms = nodes_wall_ms(b->nodes),
                                     .budget_ms = ASK_TIMEOUT_MS},
                            .meta = slice_make(meta, n),
                            .timeout_ms = ASK_TIMEOUT_MS};
    enum err e = nodes_call(b->nodes, &route, &call);
    if (e != OK || out == NULL) {
        rpc_reply_fini(&call.reply);
        return e;
    }
    ProtobufCAllocator alloc = backend_allocator(arena);
    *out = protobuf_c_message_unpack(method_info(method)->reply, &alloc, call.reply.meta.n, call.reply.meta.p);
    rpc_reply_fini(&call.reply);
    if (*out == NULL) {
        return ERR_CORRUPT;
    }
    return OK;
}
