/* Which of our own DKIM signatures leave with a message. It is signed when it is accepted, and its route is known only
 * at each attempt. Pure. */
#pragma once

#include "frontend/route/route.h"

/* Removes the unwanted signatures from a QueueMessage.prefix, in place, and returns its new length. The signatures that
 * a message came with are in its body. */
size_t relay_dkim_filter(uint8_t *prefix, size_t n, enum route_dkim wanted);
