/* A cache of results that take time to get, shared by all threads. The first caller that misses a key makes the value,
 * and the others wait for it. A value never changes, and lives as long as somebody holds its item. */
#pragma once

#include <pthread.h>

#include "proto/base/arena.h"
#include "proto/base/clock.h"
#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/base/scope.h"

struct lookup_cache {
    struct clock *clock;
    size_t bytes_max;
    pthread_mutex_t lock;
    pthread_cond_t filled; /* for callers without a fiber */
    struct hmap items;
    struct list by_use; /* filled items, the least recently used one first */
    size_t bytes;
};

struct lookup_cache_item {
    /* The maker sets these before lookup_cache_fill. */
    struct arena arena;
    const void *value;
    uint64_t ttl_ms; /* a failure is remembered as long */

    struct lookup_cache *cache;
    struct slice key;
    struct hmap_node in_items;
    struct list in_use, waiters;
    unsigned holders;
    bool filled;
    enum err result;
    struct err_origin origin; /* where the result arose, if it is an error */
    uint64_t expires_ms;
};

/* Above bytes_max the least recently used values are forgotten. No single one can be larger. */
void lookup_cache_init(struct lookup_cache *m, struct clock *clock, size_t bytes_max);
/* Nobody holds an item any more. */
void lookup_cache_fini(struct lookup_cache *m);

typedef enum err (*lookup_cache_make_fn)(const void *arg, struct lookup_cache_item *item);

/* Finds the key's item, calls make if it is new, and returns what make returned. *io_item is the caller's to release,
 * also after a failure. */
MUST_CHECK enum err lookup_cache_get(struct lookup_cache *m, struct slice key, lookup_cache_make_fn make,
                                     const void *arg, struct lookup_cache_item **io_item);
/* *io_item may be NULL. */
void lookup_cache_release(struct lookup_cache_item **io_item);
#define SCOPED_LOOKUP_CACHE_ITEM(item) SCOPED(lookup_cache_release) struct lookup_cache_item *item = NULL

/* The steps of lookup_cache_get, for values that another thread makes. A new item must be filled once, and lives until
 * then. */
MUST_CHECK enum err lookup_cache_acquire(struct lookup_cache *m, struct slice key, struct lookup_cache_item **out,
                                         bool *out_new);
void lookup_cache_fill(struct lookup_cache_item *item, enum err result);
bool lookup_cache_filled(const struct lookup_cache_item *item);
/* Blocks the fiber, or the thread when called without one. */
MUST_CHECK enum err lookup_cache_wait(struct lookup_cache_item *item);

/* Until a filled item expires. */
uint64_t lookup_cache_left_ms(const struct lookup_cache_item *item);
