#include "proto/mail/actor.h"

#include "proto/base/bytes.h"

#define ACTOR_TAG (ACTOR_FIELD << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED)

enum err actor_pack(const Pb__Actor *actor, struct buf *out)
{
    Pb__Acting acting = PB__ACTING__INIT;
    uint8_t *p;
    acting.actor = (Pb__Actor *)(uintptr_t)actor;
    TRY(buf_reserve(out, pb__acting__get_packed_size(&acting), &p));
    buf_commit(out, pb__acting__pack(&acting, p));
    return OK;
}

bool actor_is_in_front(struct slice request)
{
    struct reader r = reader_make(request);
    return reader_varint(&r) == ACTOR_TAG;
}

bool actor_find(const ProtobufCMessage *request, struct slice *out)
{
    for (unsigned i = 0; i < request->n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *field = &request->unknown_fields[i];
        if (field->tag == ACTOR_FIELD) {
            struct reader r = reader_make(slice_make(field->data, field->len));
            *out = reader_bytes(&r, (size_t)reader_varint(&r));
            return true;
        }
    }
    return false;
}
