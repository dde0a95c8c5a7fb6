/* The actor of a request (proto/schema/rights.proto). It is packed in front of the request's message, as a field that
 * no request has. So it reaches the log entry, and every method has it in the same place. */
#pragma once

#include "proto/base/buf.h"
#include "proto/schema/rights.pb-c.h"

#define ACTOR_FIELD 2046u

/* Appends what stands in front of the request's message. */
MUST_CHECK enum err actor_pack(const Pb__Actor *actor, struct buf *out);
bool actor_is_in_front(struct slice request);
/* The packed Actor of an unpacked request. False: the request is the owner's. */
bool actor_find(const ProtobufCMessage *request, struct slice *out);
