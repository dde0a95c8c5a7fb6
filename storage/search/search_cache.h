/* What searches have taken from the records of emails, so that the next ones read only the rows of messages.
 *
 * An email never changes, and its account never gives its number again. So a value is never wrong, as long as the
 * shard's history goes on: a key names the replica, the term and the last restore. Values lie in blocks of neighbouring
 * emails, and the blocks that were unused for longest make room. Any thread may call, with cursors of its own. */
#pragma once

#include "proto/base/err.h"
#include "proto/base/slice.h"

#define SEARCH_CACHE_VALUE_BYTES_MAX 1000

struct search_cache;
struct search_cache_block;

struct search_cache_key {
    uint64_t term;
    uint64_t restore; /* restoring_row.attempt */
    uint64_t account;
    uint32_t replica; /* its number in the volume */
    uint32_t column;  /* what the values are */
};

/* The caller sets the first two, and zeroes the rest. A cursor takes its block out of the cache, so it reads and adds
 * without a lock. Another cursor finds nothing there meanwhile. */
struct search_cache_cursor {
    struct search_cache *cache;
    struct search_cache_key key;
    uint64_t at;                      /* 1 + the number of the block; 0: nowhere */
    struct search_cache_block *block; /* NULL: there is none yet */
};

/* bytes_max does not count the blocks that cursors hold, of 64 KiB at most. ERR_NOMEM. */
MUST_CHECK enum err search_cache_new(size_t bytes_max, struct search_cache **out);
void search_cache_free(struct search_cache *c); /* NULL is allowed */
size_t search_cache_bytes(struct search_cache *c);

/* False: the cache has no value. *out is valid until the cursor's next call. */
bool search_cache_get(struct search_cache_cursor *c, uint64_t email, struct slice *out);
/* Keeps a copy, unless the email has a value, this one is too long, or there is no memory. */
void search_cache_put(struct search_cache_cursor *c, uint64_t email, struct slice value);
/* Gives the cursor's block back. The cursor can be used again. */
void search_cache_release(struct search_cache_cursor *c);
