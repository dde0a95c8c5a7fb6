/* The threads that use private keys: an RSA signature would stop an event loop for half a millisecond. Each thread
 * keeps the keys that it has parsed. */
#pragma once

#include "frontend/sign/dkim_field.h"

struct dkim_pool;

/* queue_max: how many messages may wait for a thread. */
MUST_CHECK enum err dkim_pool_open(uint32_t threads, uint32_t queue_max, struct dkim_pool **out);
/* NULL is fine. */
void dkim_pool_close(struct dkim_pool *p);

/* Appends a field for each key of the ring that signs, or an ARC set by its RSA key. Blocks the fiber. ERR_OVERLOAD,
 * ERR_CORRUPT. Without a pool the calling thread signs. */
MUST_CHECK enum err dkim_pool_sign(struct dkim_pool *p, const struct dkim_field *field, const Pb__DkimKeys *ring,
                                   struct buf *out);
