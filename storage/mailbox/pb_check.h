/* Checks a packed message before protobuf-c unpacks it. The library accepts three things that harm a node:
 *
 * - Field number 0 in an overlong tag. It packs that in a short tag, which it refuses, so the row would be unreadable.
 * - Nesting of any depth, which it follows on the stack.
 * - A single message field that comes many times. Merging them takes memory that grows with the square of their number.
 *
 * Apply must not use the check: replicas of all levels must treat an entry alike, so it is made before the proposal. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/base/err.h"
#include "proto/base/slice.h"

#define PB_DEPTH_MAX 104

/* Includes the messages in front of a request, and those that it holds as bytes. `type` is NULL for a method without a
 * message. ERR_LIMIT: it is nested too deeply. ERR_INVAL, also for any overlong tag, length or single number. */
MUST_CHECK enum err pb_check(const ProtobufCMessageDescriptor *type, struct slice packed);

/* Of a message that passes the check. */
bool pb_has_field(struct slice packed, uint32_t number);
