/* Packed replies of the directory by a key, each for a few seconds. When the cache is full, the oldest make room. Any
 * thread. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/slice.h"

struct reply_cache;

MUST_CHECK enum err reply_cache_open(size_t bytes_max, struct reply_cache **out);
/* NULL is fine. */
void reply_cache_close(struct reply_cache *c);

/* A copy in the arena. False: there is none that is young enough, or the arena is full. */
bool reply_cache_get(struct reply_cache *c, struct slice key, struct arena *arena, struct slice *out);
/* The same, however old it is. */
bool reply_cache_get_last(struct reply_cache *c, struct slice key, struct arena *arena, struct slice *out);
/* Keeps nothing when there is no memory. */
void reply_cache_put(struct reply_cache *c, struct slice key, struct slice reply, uint32_t keep_ms);
/* What reply_cache_get would copy at most; 0 if there is no such reply. */
size_t reply_cache_bytes(struct reply_cache *c, struct slice key);
void reply_cache_forget(struct reply_cache *c, struct slice key);
