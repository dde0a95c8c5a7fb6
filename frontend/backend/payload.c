/* Packs the messages of requests, and unpacks those of replies. */
#include "frontend/backend/backend_internal.h"
#include "frontend/backend/backend_node.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

static void *allocate(void *arena, size_t n)
{
    return arena_alloc(arena, n);
}

static void allocate_free(void *arena, void *p)
{
    (void)arena;
    (void)p;
}

ProtobufCAllocator backend_allocator(struct arena *arena)
{
    ProtobufCAllocator a = {allocate, allocate_free, arena};
    return a;
}

enum err backend_request_pack(const ProtobufCMessage *message, struct arena *arena, struct slice *out)
{
    *out = slice_make(NULL, 0);
    if (message == NULL) {
        return OK;
    }
    size_t n = protobuf_c_message_get_packed_size(message);
    uint8_t *p = arena_alloc(arena, n + 1);
    if (p == NULL) {
        return ERR_LIMIT;
    }
    protobuf_c_message_pack(message, p);
    *out = slice_make(p, n);
    return OK;
}

enum err backend_reply_take(const struct rpc_call *call, enum err status, struct arena *arena, void *out_reply,
                            struct backend_reply *out)
{
    const struct method_info *info = method_info(call->head.method);
    const struct slice meta = call->reply.meta;
    ProtobufCAllocator alloc = backend_allocator(arena);
    out->shard = call->head.shard;
    out->raw = call->reply;
    out->attach = call->reply.attach;
    if (info->reply == NULL || (status != OK && meta.n == 0)) {
        return status;
    }
    const ProtobufCMessage *reply = protobuf_c_message_unpack(info->reply, &alloc, meta.n, meta.p);
    if (reply != NULL) {
        method_reply_store(out_reply, reply);
    } else if (status == OK) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return status;
}

void backend_reply_fini(struct backend_reply *r)
{
    rpc_reply_fini(&r->raw);
    mem_free(r->unpacked);
    memset(r, 0, sizeof(*r));
}

enum err backend_message_unpack(const ProtobufCMessageDescriptor *type, struct slice packed, struct arena *arena,
                                ProtobufCMessage **out)
{
    ProtobufCAllocator alloc = backend_allocator(arena);
    ProtobufCMessage *message = protobuf_c_message_unpack(type, &alloc, packed.n, packed.p);
    TRY_ALLOC(message);
    *out = message;
    return OK;
}

enum err backend_message_copy(const ProtobufCMessage *message, struct arena *arena, ProtobufCMessage **out)
{
    SCOPED_ARENA(scratch, RPC_RECV_BYTES_MAX);
    struct slice packed;
    TRY(backend_request_pack(message, &scratch, &packed));
    return backend_message_unpack(message->descriptor, packed, arena, out);
}
