#include "storage/mailbox/pb.h"

#include "proto/base/bytes.h"

struct pb_heap {
    struct arena *arena;
    bool failed;
};

static void *pb_alloc(void *ctx, size_t n)
{
    struct pb_heap *h = ctx;
    void *p = arena_alloc(h->arena, n);
    if (p == NULL) {
        h->failed = true;
    }
    return p;
}

static void pb_free(void *ctx, void *p)
{
    (void)ctx;
    (void)p;
}

enum err pb_unpack(const ProtobufCMessageDescriptor *type, struct slice in, struct arena *arena, ProtobufCMessage **out)
{
    static const uint8_t none[1];
    struct pb_heap heap = {arena, false};
    ProtobufCAllocator a = {.alloc = pb_alloc, .free = pb_free, .allocator_data = &heap};
    ProtobufCMessage *m = protobuf_c_message_unpack(type, &a, in.n, in.n == 0 ? none : in.p);
    if (m == NULL) {
        if (heap.failed) {
            return ERR_NOMEM;
        }
        return ERR_INVAL;
    }
    *out = m;
    return OK;
}

enum err pb_unpack_reply(struct method_call call, struct slice in, struct arena *arena)
{
    ProtobufCMessage *reply;
    if (call.out_reply != NULL) {
        TRY(pb_unpack(method_info(call.method)->reply, in, arena, &reply));
        method_reply_store(call.out_reply, reply);
    }
    return OK;
}

enum err pb_unpack_stored(const ProtobufCMessageDescriptor *type, struct slice in, struct arena *arena,
                          ProtobufCMessage **out)
{
    enum err e = pb_unpack(type, in, arena, out);
    if (e == ERR_INVAL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return e;
}

enum err pb_pack(const ProtobufCMessage *m, struct buf *out)
{
    uint8_t *p;
    size_t n = protobuf_c_message_get_packed_size(m);
    TRY(buf_reserve(out, n, &p));
    buf_commit(out, protobuf_c_message_pack(m, p));
    return OK;
}

bool pb_front_split(struct slice *io, uint32_t field, struct slice *out)
{
    struct reader in = reader_make(*io);
    if (reader_varint(&in) != ((uint64_t)field << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED)) {
        return false;
    }
    const struct slice front = reader_bytes(&in, reader_varint(&in));
    if (in.failed) {
        return false;
    }
    *out = front;
    *io = slice_sub(*io, io->n - reader_left(&in), io->n);
    return true;
}
