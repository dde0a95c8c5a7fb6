/* Points in time as an operator types and reads them. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/buf.h"

/* Reads a time: "2026-11-30", "2026-11-30 14:05" or "2026-11-30T14:05:09" in this machine's zone, or in UTC with Z or "
 * UTC" at the end; Unix seconds "@1764500000" or "@1764500000.250"; or how long ago: "90 min", "2h", "3d". The result
 * is in Unix milliseconds. ERR_INVAL, with the reason: it is no time, or it is in an hour that comes twice or never
 * when clocks are set. */
MUST_CHECK enum err local_time_parse(const char *text, uint64_t now_ms, uint64_t *out_ms, struct buf *why);
/* "2026-11-30 14:05:09" in this machine's zone. */
void local_time_format(int64_t s, char out[32]);
