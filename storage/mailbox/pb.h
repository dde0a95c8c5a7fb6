/* protobuf-c with our memory: messages are unpacked into an arena and packed into a buf. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/rpc/method_call.h"

/* ERR_INVAL for what is no such message. Strings and bytes are copies in the arena. ERR_NOMEM. */
MUST_CHECK enum err pb_unpack(const ProtobufCMessageDescriptor *type, struct slice in, struct arena *arena,
                              ProtobufCMessage **out);
/* The same for a row of the store: ERR_CORRUPT for what is no such message. */
MUST_CHECK enum err pb_unpack_stored(const ProtobufCMessageDescriptor *type, struct slice in, struct arena *arena,
                                     ProtobufCMessage **out);
/* Unpacks the reply of a call into the arena, and stores it in the caller's variable. It does nothing if the caller
 * discards the reply. The errors are those of pb_unpack. */
MUST_CHECK enum err pb_unpack_reply(struct method_call call, struct slice in, struct arena *arena);
/* Takes a message with this field number off the front of a packed one. False: there is none, and *io stays. */
bool pb_front_split(struct slice *io, uint32_t field, struct slice *out);
/* Appends. */
MUST_CHECK enum err pb_pack(const ProtobufCMessage *m, struct buf *out);

static inline ProtobufCBinaryData pb_bytes(struct slice s)
{
    ProtobufCBinaryData b;
    b.len = s.n;
    b.data = (uint8_t *)(uintptr_t)s.p;
    return b;
}

static inline struct slice pb_slice(ProtobufCBinaryData b)
{
    return slice_make(b.data, b.len);
}
