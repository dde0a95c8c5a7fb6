/* Tells a slow connection from a stalled one. */
#pragma once

#include "frontend/net/dial.h"

/* The bytes that have arrived, plus those that the server has acknowledged. Only after dial_connect. */
uint64_t dial_traffic_bytes(const struct dial *d);
