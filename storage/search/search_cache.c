#include "storage/search/search_cache.h"

#include <pthread.h>
#include <string.h>

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"

#define BLOCK_EMAILS 64
#define GROWTH_BYTES 512

_Static_assert(SEARCH_CACHE_VALUE_BYTES_MAX <= UINT16_MAX / BLOCK_EMAILS, "offsets have 16 bits");

METRIC_GAUGE(metric_bytes, "pillarbox_storage_search_cache_bytes",
             "Memory used by the cache of dates and header fields for SEARCH.");

struct search_cache_block {
    struct hmap_node by_key;
    struct list by_age;
    struct search_cache_key key;
    uint64_t at;
    uint64_t present; /* a bit for each email */
    uint32_t used_bytes;
    uint32_t room_bytes;
    struct {
        uint16_t offset;
        uint16_t bytes;
    } places[BLOCK_EMAILS];
    uint8_t values[];
};

struct search_cache {
    pthread_mutex_t lock;
    struct hmap by_key;
    struct list by_age; /* the block that was unused for longest comes first */
    size_t bytes;
    size_t bytes_max;
};

/* --- with the lock held --- */

static uint64_t block_hash(const struct search_cache_cursor *c)
{
    return c->key.account * UINT64_C(0x9e3779b97f4a7c15) + (c->at << 8) + c->key.column;
}

static struct search_cache_block *block_find(const struct search_cache_cursor *c)
{
    for (struct hmap_node *n = hmap_first(&c->cache->by_key, block_hash(c)); n != NULL; n = hmap_next(n)) {
        struct search_cache_block *b = HMAP_ENTRY(n, struct search_cache_block, by_key);
        if (b->at == c->at && memcmp(&b->key, &c->key, sizeof(b->key)) == 0) {
            return b;
        }
    }
    return NULL;
}

static struct search_cache_block *block_remove(struct search_cache *cache, struct search_cache_block *b)
{
    if (b != NULL) {
        hmap_remove(&cache->by_key, &b->by_key);
        list_remove(&b->by_age);
        cache->bytes -= sizeof(*b) + b->room_bytes;
    }
    return b;
}

static void shrink_to(struct search_cache *cache, size_t bytes)
{
    while (cache->bytes > bytes) {
        mem_free(block_remove(cache, LIST_ENTRY(cache->by_age.next, struct search_cache_block, by_age)));
    }
}

static void block_return(const struct search_cache_cursor *c)
{
    struct search_cache *cache = c->cache;
    struct search_cache_block *b = c->block;
    if (block_find(c) != NULL || hmap_insert(&cache->by_key, &b->by_key, block_hash(c)) != OK) {
        mem_free(b);
        return;
    }
    list_init(&b->by_age);
    list_push_back(&cache->by_age, &b->by_age);
    cache->bytes += sizeof(*b) + b->room_bytes;
    shrink_to(cache, cache->bytes_max);
    metric_set(&metric_bytes, (int64_t)cache->bytes);
}

/* --- the cache --- */

enum err search_cache_new(size_t bytes_max, struct search_cache **out)
{
    struct search_cache *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    pthread_mutex_init(&c->lock, NULL);
    hmap_init(&c->by_key);
    list_init(&c->by_age);
    c->bytes_max = bytes_max;
    metric_register(&metric_bytes);
    *out = c;
    return OK;
}

void search_cache_free(struct search_cache *c)
{
    if (c == NULL) {
        return;
    }
    shrink_to(c, 0);
    hmap_fini(&c->by_key);
    pthread_mutex_destroy(&c->lock);
    mem_free(c);
}

size_t search_cache_bytes(struct search_cache *c)
{
    pthread_mutex_lock(&c->lock);
    size_t bytes = c->bytes;
    pthread_mutex_unlock(&c->lock);
    return bytes;
}

/* --- cursors --- */

static void cursor_move(struct search_cache_cursor *c, uint64_t at)
{
    if (c->at == at) {
        return;
    }
    pthread_mutex_lock(&c->cache->lock);
    if (c->block != NULL) {
        block_return(c);
    }
    c->at = at;
    c->block = block_remove(c->cache, block_find(c));
    pthread_mutex_unlock(&c->cache->lock);
}

void search_cache_release(struct search_cache_cursor *c)
{
    cursor_move(c, 0);
}

bool search_cache_get(struct search_cache_cursor *c, uint64_t email, struct slice *out)
{
    size_t i = email % BLOCK_EMAILS;
    cursor_move(c, 1 + email / BLOCK_EMAILS);
    const struct search_cache_block *b = c->block;
    if (b == NULL || (b->present >> i & 1) == 0) {
        return false;
    }
    *out = slice_make(b->values + b->places[i].offset, b->places[i].bytes);
    return true;
}

static bool block_reserve(struct search_cache_cursor *c, size_t bytes)
{
    size_t needed = bytes + (c->block == NULL ? 0 : c->block->used_bytes);
    if (c->block != NULL && needed <= c->block->room_bytes) {
        return true;
    }
    size_t room = (needed + GROWTH_BYTES - 1) / GROWTH_BYTES * GROWTH_BYTES;
    struct search_cache_block *b = mem_realloc(c->block, sizeof(*b) + room);
    if (b == NULL) {
        return false;
    }
    if (c->block == NULL) {
        *b = (struct search_cache_block){.key = c->key, .at = c->at};
    }
    b->room_bytes = (uint32_t)room;
    c->block = b;
    return true;
}

void search_cache_put(struct search_cache_cursor *c, uint64_t email, struct slice value)
{
    struct slice known;
    if (value.n > SEARCH_CACHE_VALUE_BYTES_MAX || search_cache_get(c, email, &known) || !block_reserve(c, value.n)) {
        return;
    }
    struct search_cache_block *b = c->block;
    size_t i = email % BLOCK_EMAILS;
    if (value.n > 0) {
        memcpy(b->values + b->used_bytes, value.p, value.n);
    }
    b->places[i].offset = (uint16_t)b->used_bytes;
    b->places[i].bytes = (uint16_t)value.n;
    b->used_bytes += (uint32_t)value.n;
    b->present |= UINT64_C(1) << i;
}
