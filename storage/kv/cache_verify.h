/* Verifies the pages of the map that a write transaction of kv_cache can make LMDB copy or follow, before LMDB does.
 * It walks the committed trees by itself: LMDB's copies on the heap were made of verified pages. The nodes of a page
 * are verified once in a transaction.
 *
 * The calls that return ERR_CORRUPT read the map, and may fault (map_guard.h). */
#pragma once

#include "proto/base/err.h"
#include "storage/kv/lmdb_page.h"

struct cache_verify;

/* meta: what the transaction began with, known to be sound. NULL: no memory. It takes two bits for each page. */
struct cache_verify *cache_verify_new(const struct lmdb_map *map, const struct lmdb_meta *meta);
void cache_verify_free(struct cache_verify *v);

/* Before each of these. */
MUST_CHECK enum err cache_verify_put(struct cache_verify *v, struct slice key, size_t value_n);
MUST_CHECK enum err cache_verify_del(struct cache_verify *v, struct slice key);
MUST_CHECK enum err cache_verify_commit(struct cache_verify *v);
/* After a delete that left the tree with fewer leaves, and maybe fewer branches. */
void cache_verify_merged(struct cache_verify *v, bool branches);
