/* protobuf-c with our memory: messages are unpacked into an arena and packed into a buf. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

/* ERR_INVAL for what is no such message. Strings and bytes are copies in the arena. ERR_NOMEM. */
MUST_CHECK enum err pb_unpack(const ProtobufCMessageDescriptor *type, struct slice in, struct arena *arena,
                              ProtobufCMessage **out);
/* The same for a row of the store: ERR_CORRUPT for what is no such message. */
MUST_CHECK enum err pb_unpack_stored(const ProtobufCMessageDescriptor *type, struct slice in, struct arena *arena,
                                     ProtobufCMessage **out);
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
