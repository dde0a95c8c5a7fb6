/* What the trace says of a delivery to our own users (storage/queue/trace.h), from LEVEL_TRACE on. */
#pragma once

#include "storage/apply/delivery/delivery.h"
#include "storage/queue/trace.h"

/* Adds the user and the folder to the event of a recipient, and makes DELIVERED more exact. */
MUST_CHECK enum err delivery_trace_describe(struct op_context *ox, const struct delivery *d, const Pb__Recipient *r,
                                            size_t recipient, struct trace *io);
/* For an OpDeliver that is `traced`: an event for each recipient who has taken the message or waits for room. The
 * others are told of by those who refuse, give up, queue or hand off their copies. */
MUST_CHECK enum err delivery_trace(struct op_context *ox, const struct delivery *d);
