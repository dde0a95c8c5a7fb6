/* Tells a slow connection from a stalled one, and ends the wait for either. */
#pragma once

#include "frontend/net/dial.h"

/* The bytes that have arrived, plus those that the server has acknowledged. Only after dial_connect. */
uint64_t dial_traffic_bytes(const struct dial *d);
/* For a dial without a loop: once any thread has set the atomic flag, waits fail as after dial_cancel, within 100 ms.
 * NULL: no flag. */
void dial_cancel_on(struct dial *d, const bool *stopped);
