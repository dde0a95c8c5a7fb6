/* Whether the leader has to propose a step of OpTraceDrop, found in a read snapshot. */
#pragma once

#include "storage/mailbox/key.h"

/* A step is due when the history exceeds its age or its size by a little, so that each entry drops many rows. */
MUST_CHECK enum err trace_drop_due(const struct store *s, uint64_t wall_ms, uint64_t keep_ms, uint64_t keep_bytes,
                                   bool *out_due);
