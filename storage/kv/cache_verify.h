/* Verifies the LMDB pages of a cache store (kv_cache.h) as transactions use them. LMDB trusts its pages, so
 * kv_cache.c calls this module before each change and before it returns the result of a read.
 *
 * Guarantees: Verification covers the structure of pages, not the content of values. It never writes to the file.
 *
 * Threads: There are no locks. Each struct cache_verified and struct cache_verify belongs to one transaction, and is
 * used only by that transaction's thread.
 *
 * Failures: Damage is reported as ERR_CORRUPT. The functions that can return ERR_CORRUPT read the memory map and may
 * fault, so the caller must run them under map_guard_run (map_guard.h). */
#pragma once

#include "proto/base/err.h"
#include "storage/kv/lmdb_page.h"

/* Returns true if LMDB can safely open the file: both meta pages are valid, and are consistent with each other and
 * with `file_bytes`. */
bool cache_verify_metas(int fd, uint64_t file_bytes);
/* Returns the number of pages in use according to `meta`, including the meta pages and the free list's own pages. */
uint64_t cache_used_pages(const struct lmdb_meta *meta);

/* --- read transactions --- */

/* Remembers the page that a read transaction last verified on each level of the tree, so that the page is not
 * verified again. The caller zeroes the struct before its first use. */
struct cache_verified {
    const uint8_t *pages[DEPTH_MAX];
};

/* Verifies the pages from the root to the leaf at which `cursor` is positioned, and records them in `io`. Returns
 * ERR_CORRUPT if a page is damaged. */
MUST_CHECK enum err cache_verify_read(struct cache_verified *io, const struct lmdb_map *map, const MDB_cursor *cursor);

/* --- write transactions --- */

/* The verifier of one write transaction. It verifies each mapped page that the transaction could make LMDB copy or
 * follow, before LMDB does so. It walks only the committed trees, because LMDB's copies on the heap were made from
 * verified pages. The B-tree nodes within a page are verified once per transaction. */
struct cache_verify;

/* Creates the verifier for a write transaction. `meta` is the meta page from which the transaction began, and must
 * be known to be valid. The verifier uses about 50 bytes for each page that it verifies, and less for adjacent
 * pages. Returns NULL if there is not enough memory. */
struct cache_verify *cache_verify_new(const struct lmdb_map *map, const struct lmdb_meta *meta);
void cache_verify_free(struct cache_verify *v);

/* Verifies the pages that LMDB will use to store `value_n` bytes under `key`. Call it before the put. Returns
 * ERR_CORRUPT if a page is damaged, and ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err cache_verify_put(struct cache_verify *v, struct slice key, size_t value_n);
/* Verifies the pages that LMDB will use to delete `key`. Call it before the delete. Returns ERR_CORRUPT if a page is
 * damaged, and ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err cache_verify_del(struct cache_verify *v, struct slice key);
/* Verifies the pages of the free list that LMDB's commit will use. Call it before the commit. Returns ERR_CORRUPT if
 * a page is damaged, and ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err cache_verify_commit(struct cache_verify *v);
/* Tells the verifier that a delete has reduced the number of leaves in the tree. `branches` is true if the number of
 * branch pages changed too. */
void cache_verify_merged(struct cache_verify *v, bool branches);
