/* Which period a shard's history covers, so that a search without a result can say what it has not seen. */
#pragma once

#include "storage/queue/trace.h"

/* Remembers that an event of this time was dropped. From LEVEL_TRACE_USERS on. */
MUST_CHECK enum err trace_period_shorten(const struct store *s, uint64_t dropped_ms);
/* Sets the times that ReadTrace.period asks for. It reads a few dozen rows at most. ERR_CORRUPT. */
MUST_CHECK enum err trace_period_get(const struct store *s, Pb__ReadTraceResult *io);
