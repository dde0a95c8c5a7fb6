/* Calls on an account. Those that read mail from another process ask for its compressed frames, and unpack them here.
 * That saves traffic between zones, and the CPU time for encrypting and copying it. */
#include "frontend/backend/packing.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/mail/flags.h"
#include "proto/pack/packed_reply.h"

METRIC_COUNTER(metric_saved, "pillarbox_backend_compression_saved_bytes_total",
               "Number of bytes that were not transferred because storage nodes sent mail in compressed form.");

/* Replaces the reply's attachment with its unpacked form. */
static enum err attachment_unpack(const Pb__PackedAttachment *packed, struct backend_reply *io)
{
    const struct packed_attachment in = {io->attach, slice_make(packed->frames.data, packed->frames.len),
                                         slice_make(packed->moves.data, packed->moves.len)};
    struct pack_encoder *encoder;
    if (packed->bytes <= io->attach.n || packed->bytes > RPC_LARGE_REPLY_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(packing_encoder(&encoder));
    io->unpacked = mem_alloc(packed->bytes);
    TRY_ALLOC(io->unpacked);
    TRY(packed_reply_unpack(pack_encoder_decoder(encoder), &in, io->unpacked, packed->bytes));
    metric_add(&metric_saved, (int64_t)(packed->bytes - io->attach.n));
    rpc_reply_fini(&io->raw);
    io->attach = slice_make(io->unpacked, packed->bytes);
    return OK;
}

static const Pb__PackedAttachment *description_of(enum method method, const void *reply)
{
    if (method == METHOD_BODY) {
        return ((const Pb__ReadBodyResult *)reply)->packed;
    }
    return ((const Pb__ReadFetchResult *)reply)->packed;
}

/* `message` is a copy of the request's message that has the field `packed`. If the reply cannot be unpacked, the
 * original request is sent. The node then decodes the frames itself, and treats damage as in any other read. */
static enum err call_and_unpack(struct backend *b, const struct backend_request *req, const ProtobufCMessage *message,
                                struct arena *arena, struct backend_reply *out)
{
    const ProtobufCMessage *reply = NULL;
    struct backend_request packed = *req;
    packed.call.request = message;
    packed.call.out_reply = (void *)&reply;
    TRY(backend_call(b, &packed, arena, out));
    const Pb__PackedAttachment *description = description_of(req->call.method, reply);
    if (description != NULL && attachment_unpack(description, out) != OK) {
        backend_reply_fini(out);
        return backend_call(b, req, arena, out);
    }
    method_reply_store(req->call.out_reply, reply);
    return OK;
}

static enum err call_packed_if_mail(struct backend *b, const struct backend_request *req, struct arena *arena,
                                    struct backend_reply *out)
{
    const void *message = req->call.request;
    if (message == NULL || backend_is_in_process(b)) {
        return backend_call(b, req, arena, out);
    }
    if (req->call.method == METHOD_BODY) {
        Pb__ReadBody body = *(const Pb__ReadBody *)message;
        body.packed = true;
        return call_and_unpack(b, req, &body.base, arena, out);
    }
    if (req->call.method == METHOD_FETCH && (((const Pb__ReadFetch *)message)->columns & FETCH_COL_CONTENT) != 0) {
        Pb__ReadFetch fetch = *(const Pb__ReadFetch *)message;
        fetch.packed = true;
        return call_and_unpack(b, req, &fetch.base, arena, out);
    }
    return backend_call(b, req, arena, out);
}

enum err backend_account_call(struct backend *b, struct account_ref *a, struct method_call call, struct slice attach,
                              struct arena *arena, struct backend_reply *out)
{
    struct backend_request req = {
        .shard = a->shard, .account = a->id, .actor = a->actor, .call = call, .attach = attach};
    enum err e = call_packed_if_mail(b, &req, arena, out);
    if (out->shard.v != 0) {
        a->shard = out->shard;
    }
    return e;
}
