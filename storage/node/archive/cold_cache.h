/* The bytes of packs that a node has in memory, still encrypted, in blocks. The block that was used longest ago goes
 * first, and one account gets a quarter of the cache. One thread at a time. */
#pragma once

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "storage/archive/archive_read.h"

#define COLD_BLOCK_BYTES (1u << 20)

struct cold_account;

/* Its bytes follow it. */
struct cold_block {
    struct hmap_node node;
    struct list by_age;
    struct list by_age_in_account;
    struct cold_account *account;
    struct archive_range range;
    size_t bucket;        /* from which it came */
    uint32_t run_bytes;   /* how much its download has read ahead */
    uint32_t next_offset; /* not 0: its first use begins the next download, at this offset */
};

struct cold_cache {
    uint64_t bytes_max;
    uint64_t bytes;
    struct hmap blocks;
    struct hmap accounts;
    struct list by_age;
};

/* It takes at least what one account needs to read ahead. */
void cold_cache_init(struct cold_cache *c, uint64_t bytes_max);
void cold_cache_fini(struct cold_cache *c);

/* The block in which this byte of the pack would lie, or NULL. */
struct cold_block *cold_cache_find(const struct cold_cache *c, const struct archive_name *pack, uint32_t offset);
/* The block that the account has used last, or NULL. */
const struct cold_block *cold_cache_latest(const struct cold_cache *c, struct account_id a);
void cold_cache_use(struct cold_cache *c, struct cold_block *b);
/* Takes over a block from mem_alloc whose range is set, and may drop others. Without memory it drops this one. */
void cold_cache_add(struct cold_cache *c, struct cold_block *b);
/* b may be NULL. */
void cold_cache_drop(struct cold_cache *c, struct cold_block *b);
