#include "frontend/backend/reply_cache.h"

#include <pthread.h>

#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"

struct cached {
    struct hmap_node node;
    struct list age;
    uint64_t expires_ms;
    size_t key_bytes;
    size_t reply_bytes;
    uint8_t data[]; /* the key, then the reply */
};

struct reply_cache {
    pthread_mutex_t lock;
    struct hmap map;
    struct list age; /* oldest first */
    size_t bytes;
    size_t bytes_max;
};

enum err reply_cache_open(size_t bytes_max, struct reply_cache **out)
{
    struct reply_cache *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    pthread_mutex_init(&c->lock, NULL);
    hmap_init(&c->map);
    list_init(&c->age);
    c->bytes_max = bytes_max;
    *out = c;
    return OK;
}

static size_t cached_bytes(const struct cached *r)
{
    return sizeof(*r) + r->key_bytes + r->reply_bytes;
}

static void cached_drop(struct reply_cache *c, struct cached *r)
{
    if (r != NULL) {
        c->bytes -= cached_bytes(r);
        hmap_remove(&c->map, &r->node);
        list_remove(&r->age);
        mem_free(r);
    }
}

static void shrink_to(struct reply_cache *c, size_t bytes)
{
    while (c->bytes > bytes) {
        cached_drop(c, LIST_ENTRY(c->age.next, struct cached, age));
    }
}

void reply_cache_close(struct reply_cache *c)
{
    if (c != NULL) {
        shrink_to(c, 0);
        hmap_fini(&c->map);
        pthread_mutex_destroy(&c->lock);
        mem_free(c);
    }
}

static struct cached *cached_find(struct reply_cache *c, struct slice key, uint64_t hash)
{
    for (struct hmap_node *n = hmap_first(&c->map, hash); n != NULL; n = hmap_next(n)) {
        struct cached *r = HMAP_ENTRY(n, struct cached, node);
        if (slice_eq(slice_make(r->data, r->key_bytes), key)) {
            return r;
        }
    }
    return NULL;
}

static bool cached_copy(struct reply_cache *c, struct slice key, uint64_t now, struct arena *arena, struct slice *out)
{
    uint64_t hash = hash_table_key(key.p, key.n);
    struct slice copy = slice_make(NULL, 0);
    pthread_mutex_lock(&c->lock);
    struct cached *r = cached_find(c, key, hash);
    if (r != NULL && now < r->expires_ms) {
        copy = slice_make(arena_dup(arena, r->data + r->key_bytes, r->reply_bytes), r->reply_bytes);
    }
    pthread_mutex_unlock(&c->lock);
    if (copy.p == NULL) {
        return false;
    }
    *out = copy;
    return true;
}

bool reply_cache_get(struct reply_cache *c, struct slice key, struct arena *arena, struct slice *out)
{
    return cached_copy(c, key, clock_mono_ms(clock_system()), arena, out);
}

bool reply_cache_get_last(struct reply_cache *c, struct slice key, struct arena *arena, struct slice *out)
{
    return cached_copy(c, key, 0, arena, out);
}

size_t reply_cache_bytes(struct reply_cache *c, struct slice key)
{
    uint64_t hash = hash_table_key(key.p, key.n);
    pthread_mutex_lock(&c->lock);
    const struct cached *r = cached_find(c, key, hash);
    size_t bytes = r == NULL ? 0 : r->reply_bytes;
    pthread_mutex_unlock(&c->lock);
    return bytes;
}

void reply_cache_put(struct reply_cache *c, struct slice key, struct slice reply, uint32_t keep_ms)
{
    uint64_t hash = hash_table_key(key.p, key.n);
    struct cached *r = mem_alloc(sizeof(*r) + key.n + reply.n);
    if (r == NULL) {
        return;
    }
    r->expires_ms = clock_mono_ms(clock_system()) + keep_ms;
    r->key_bytes = key.n;
    r->reply_bytes = reply.n;
    memcpy(r->data, key.p, key.n);
    if (reply.n > 0) {
        memcpy(r->data + key.n, reply.p, reply.n);
    }
    pthread_mutex_lock(&c->lock);
    cached_drop(c, cached_find(c, key, hash));
    if (hmap_insert(&c->map, &r->node, hash) == OK) {
        list_push_back(&c->age, &r->age);
        c->bytes += cached_bytes(r);
        shrink_to(c, c->bytes_max);
    } else {
        mem_free(r);
    }
    pthread_mutex_unlock(&c->lock);
}

void reply_cache_forget(struct reply_cache *c, struct slice key)
{
    uint64_t hash = hash_table_key(key.p, key.n);
    pthread_mutex_lock(&c->lock);
    cached_drop(c, cached_find(c, key, hash));
    pthread_mutex_unlock(&c->lock);
}
