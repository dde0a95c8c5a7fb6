#include "frontend/dns/lookup_cache.h"

#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define ITEM_OVERHEAD_BYTES 1024 /* the item, its key, and what its arena has not handed out */

struct waiter {
    struct loop_task task; /* first: posted to the fiber's loop */
    struct list node;
    struct loop *loop;
    struct fiber *fiber;
    bool woken;
};

void lookup_cache_init(struct lookup_cache *m, struct clock *clock, size_t bytes_max)
{
    *m = (struct lookup_cache){.clock = clock, .bytes_max = bytes_max};
    pthread_mutex_init(&m->lock, NULL);
    pthread_cond_init(&m->filled, NULL);
    hmap_init(&m->items);
    list_init(&m->by_use);
}

void lookup_cache_release(struct lookup_cache_item **io_item)
{
    struct lookup_cache_item *item = *io_item;
    *io_item = NULL;
    if (item != NULL && __atomic_sub_fetch(&item->holders, 1, __ATOMIC_ACQ_REL) == 0) {
        arena_fini(&item->arena);
        mem_free(item);
    }
}

static size_t item_bytes(const struct lookup_cache_item *item)
{
    return ITEM_OVERHEAD_BYTES + item->arena.used_bytes;
}

static void forget(struct lookup_cache *m, struct lookup_cache_item *item)
{
    m->bytes -= item_bytes(item);
    hmap_remove(&m->items, &item->in_items);
    list_remove(&item->in_use);
    lookup_cache_release(&item);
}

static void shrink_to(struct lookup_cache *m, size_t bytes)
{
    while (m->bytes > bytes) {
        forget(m, LIST_ENTRY(list_pop_front(&m->by_use), struct lookup_cache_item, in_use));
    }
}

void lookup_cache_fini(struct lookup_cache *m)
{
    shrink_to(m, 0);
    hmap_fini(&m->items);
    pthread_cond_destroy(&m->filled);
    pthread_mutex_destroy(&m->lock);
}

uint64_t lookup_cache_left_ms(const struct lookup_cache_item *item)
{
    return u64_minus(item->expires_ms, clock_mono_ms(item->cache->clock));
}

static struct lookup_cache_item *find(const struct lookup_cache *m, struct slice key, uint64_t hash)
{
    for (struct hmap_node *n = hmap_first(&m->items, hash); n != NULL; n = hmap_next(n)) {
        struct lookup_cache_item *item = HMAP_ENTRY(n, struct lookup_cache_item, in_items);
        if (slice_eq(item->key, key)) {
            return item;
        }
    }
    return NULL;
}

static struct lookup_cache_item *find_fresh(struct lookup_cache *m, struct slice key, uint64_t hash)
{
    struct lookup_cache_item *item = find(m, key, hash);
    if (item == NULL || !item->filled) {
        return item;
    }
    if (lookup_cache_left_ms(item) == 0) {
        forget(m, item);
        return NULL;
    }
    list_remove(&item->in_use);
    list_push_back(&m->by_use, &item->in_use);
    return item;
}

/* The table is the new item's first holder. */
static struct lookup_cache_item *add(struct lookup_cache *m, struct slice key, uint64_t hash)
{
    struct lookup_cache_item *item = mem_zalloc(sizeof(*item) + key.n);
    if (item == NULL || hmap_insert(&m->items, &item->in_items, hash) != OK) {
        mem_free(item);
        return NULL;
    }
    item->cache = m;
    item->key = slice_make(memcpy(item + 1, key.p, key.n), key.n);
    item->holders = 1;
    arena_init(&item->arena, m->bytes_max);
    list_init(&item->waiters);
    return item;
}

enum err lookup_cache_acquire(struct lookup_cache *m, struct slice key, struct lookup_cache_item **out, bool *out_new)
{
    uint64_t hash = hash_table_key(key.p, key.n);
    enum err e = ERR_NOMEM;
    pthread_mutex_lock(&m->lock);
    struct lookup_cache_item *item = find_fresh(m, key, hash);
    bool is_new = item == NULL;
    if (is_new) {
        item = add(m, key, hash);
    }
    if (item != NULL) {
        __atomic_add_fetch(&item->holders, 1, __ATOMIC_RELAXED);
        *out = item;
        *out_new = is_new;
        e = OK;
    }
    pthread_mutex_unlock(&m->lock);
    return e;
}

void lookup_cache_fill(struct lookup_cache_item *item, enum err result)
{
    struct lookup_cache *m = item->cache;
    pthread_mutex_lock(&m->lock);
    item->result = result;
    item->origin = err_origin_of(result);
    item->expires_ms = clock_mono_ms(m->clock) + item->ttl_ms;
    __atomic_store_n(&item->filled, true, __ATOMIC_RELEASE);
    while (!list_empty(&item->waiters)) {
        struct waiter *w = LIST_ENTRY(list_pop_front(&item->waiters), struct waiter, node);
        loop_post(w->loop, &w->task);
    }
    pthread_cond_broadcast(&m->filled);
    list_push_back(&m->by_use, &item->in_use);
    m->bytes += item_bytes(item);
    shrink_to(m, m->bytes_max);
    pthread_mutex_unlock(&m->lock);
}

static void waiter_wake(struct loop *l, struct loop_task *t)
{
    struct waiter *w = (struct waiter *)(void *)t;
    (void)l;
    w->woken = true;
    fiber_wake(w->fiber);
}

/* As pthread_cond_wait, for a fiber. */
static void park_unlocked(struct lookup_cache_item *item)
{
    struct waiter w = {.task.fn = waiter_wake, .loop = fiber_loop(), .fiber = fiber_self()};
    list_push_back(&item->waiters, &w.node);
    pthread_mutex_unlock(&item->cache->lock);
    while (!w.woken) {
        fiber_park();
    }
    pthread_mutex_lock(&item->cache->lock);
}

bool lookup_cache_filled(const struct lookup_cache_item *item)
{
    return __atomic_load_n(&item->filled, __ATOMIC_ACQUIRE);
}

enum err lookup_cache_wait(struct lookup_cache_item *item)
{
    struct lookup_cache *m = item->cache;
    if (lookup_cache_filled(item)) {
        return err_adopt(item->result, item->origin);
    }
    pthread_mutex_lock(&m->lock);
    while (!item->filled) {
        if (fiber_self() != NULL) {
            park_unlocked(item);
        } else {
            pthread_cond_wait(&m->filled, &m->lock);
        }
    }
    pthread_mutex_unlock(&m->lock);
    return err_adopt(item->result, item->origin);
}

enum err lookup_cache_get(struct lookup_cache *m, struct slice key, lookup_cache_make_fn make, const void *arg,
                          struct lookup_cache_item **io_item)
{
    bool is_new = false;
    TRY(lookup_cache_acquire(m, key, io_item, &is_new));
    if (is_new) {
        lookup_cache_fill(*io_item, make(arg, *io_item));
    }
    return lookup_cache_wait(*io_item);
}
