/* This module caches parts of packs, the archive objects that hold an account's attachments. The data stays
 * encrypted, and is kept in blocks of at most COLD_BLOCK_BYTES.
 *
 * Guarantees: The cache stays within its size limit by evicting the least recently used block. One account may use a
 * quarter of the cache, or the minimum that read-ahead needs if that is more. A pointer to a block is valid only
 * until the next block is added or dropped.
 *
 * Threads: The cache is not thread-safe. cold_reads.c protects it with its pool's lock.
 *
 * Failures: No function reports an error. A block that cannot be inserted for lack of memory is freed, and has to be
 * downloaded again. */
#pragma once

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "storage/archive/archive_read.h"

#define COLD_BLOCK_BYTES (1u << 20)

struct cold_account;

/* The header of a cached block. The block's data follows it in the same allocation. */
struct cold_block {
    struct hmap_node node;
    struct list by_age;
    struct list by_age_in_account;
    struct cold_account *account;
    struct archive_range range;
    size_t bucket; /* Index of the archive bucket from which the block was downloaded. */
    /* Read-ahead size of the download that fetched this block. It grows while an account reads sequentially. */
    uint32_t run_bytes;
    /* If this is not 0, the first use of the block starts a read-ahead download at this offset in the archive
     * object. */
    uint32_t next_offset;
};

struct cold_cache {
    uint64_t bytes_max;
    uint64_t bytes;
    struct hmap blocks;
    struct hmap accounts;
    struct list by_age;
};

/* Initializes an empty cache of at most bytes_max bytes. The limit is raised if it is too small for one account's
 * read-ahead. */
void cold_cache_init(struct cold_cache *c, uint64_t bytes_max);
void cold_cache_fini(struct cold_cache *c);

/* Returns the cached block for the byte position `offset` in the archive object `pack`, or NULL. A block can be
 * shorter than COLD_BLOCK_BYTES, so the caller must check that the block's range includes `offset`. */
struct cold_block *cold_cache_find(const struct cold_cache *c, const struct archive_name *pack, uint32_t offset);
/* Returns the account's most recently used block, or NULL if it has none. */
const struct cold_block *cold_cache_latest(const struct cold_cache *c, struct account_id a);
/* Marks the block as the most recently used one. */
void cold_cache_use(struct cold_cache *c, struct cold_block *b);
/* Inserts the block `b` and takes ownership of it, evicting other blocks as necessary. `b` must come from mem_alloc,
 * and its range must be set. If memory is exhausted, `b` is freed instead. */
void cold_cache_add(struct cold_cache *c, struct cold_block *b);
/* Removes the block `b` from the cache, and frees it. `b` may be NULL. */
void cold_cache_drop(struct cold_cache *c, struct cold_block *b);
