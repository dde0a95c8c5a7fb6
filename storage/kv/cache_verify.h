/* Verifies the pages of kv_cache's file when they are used. The calls that return ERR_CORRUPT read the map, and may
 * fault (map_guard.h). */
#pragma once

#include "proto/base/err.h"
#include "storage/kv/lmdb_page.h"

/* Whether LMDB can open the file: its two meta pages are sound, and fit each other and the size of the file. */
bool cache_verify_metas(int fd, uint64_t file_bytes);
/* The number of pages that are not free. */
uint64_t cache_used_pages(const struct lmdb_meta *meta);

/* --- read transactions --- */

/* The page that was last verified on each level of the tree. All zero at first. */
struct cache_verified {
    const uint8_t *pages[DEPTH_MAX];
};

/* Verifies the pages from the root to the leaf at which a cursor has arrived. */
MUST_CHECK enum err cache_verify_read(struct cache_verified *io, const struct lmdb_map *map, const MDB_cursor *cursor);

/* --- write transactions --- */

/* Verifies the pages of the map that a transaction can make LMDB copy or follow, before LMDB does. It walks the
 * committed trees by itself: LMDB's copies on the heap were made of verified pages. The nodes of a page are verified
 * once in a transaction. */
struct cache_verify;

/* meta: what the transaction began with, known to be sound. NULL: no memory. It takes about 50 bytes for each page that
 * it verifies, and less for adjacent pages. */
struct cache_verify *cache_verify_new(const struct lmdb_map *map, const struct lmdb_meta *meta);
void cache_verify_free(struct cache_verify *v);

/* Before each of these. ERR_CORRUPT, ERR_NOMEM. */
MUST_CHECK enum err cache_verify_put(struct cache_verify *v, struct slice key, size_t value_n);
MUST_CHECK enum err cache_verify_del(struct cache_verify *v, struct slice key);
MUST_CHECK enum err cache_verify_commit(struct cache_verify *v);
/* After a delete that left the tree with fewer leaves, and maybe fewer branches. */
void cache_verify_merged(struct cache_verify *v, bool branches);
