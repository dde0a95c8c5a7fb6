/* Whether mail may be sent to storage compressed, and what compresses it. Only on a fiber. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/pack/encoder.h"

/* The cluster has FEATURE_PACKED. In the first seconds of a new cluster this waits for the level, since mail stays in
 * the form that it came in. */
bool packing_allowed(const struct backend *b);
/* The encoder of this loop, to be used before the fiber parks. It is made for the loop's first mail, and ends with the
 * loop's thread. ERR_NOMEM. */
MUST_CHECK enum err packing_encoder(struct pack_encoder **out);
/* Appends the octets of a blob, for a leader that has refused it. */
MUST_CHECK enum err packing_undo(struct slice blob, struct buf *out);
