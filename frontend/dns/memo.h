/* A cache of results that take time to get, shared by all threads. The first caller that misses a key makes the value,
 * and the others wait for it. A value never changes, and lives as long as somebody holds its item. */
#ifndef FRONTEND_DNS_MEMO_H
#define FRONTEND_DNS_MEMO_H

#include <pthread.h>

#include "proto/base/arena.h"
#include "proto/base/clock.h"
#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/base/scope.h"

#ifdef __cplusplus
extern "C" {
#endif

struct memo {
    struct clock *clock;
    size_t bytes_max;
    pthread_mutex_t lock;
    pthread_cond_t filled; /* for callers without a fiber */
    struct hmap items;
    struct list by_use; /* filled items, the least recently used one first */
    size_t bytes;
};

struct memo_item {
    /* The maker sets these before memo_fill. */
    struct arena arena;
    const void *value;
    uint64_t ttl_ms; /* a failure is remembered as long */

    struct memo *memo;
    struct slice key;
    struct hmap_node in_items;
    struct list in_use, waiters;
    unsigned holders;
    bool filled;
    enum err result;
    uint64_t expires_ms;
};

/* Above bytes_max the least recently used values are forgotten. No single one can be larger. */
void memo_init(struct memo *m, struct clock *clock, size_t bytes_max);
/* Nobody holds an item any more. */
void memo_fini(struct memo *m);

typedef enum err (*memo_make_fn)(const void *arg, struct memo_item *item);

/* Finds the key's item, calls make if it is new, and returns what make returned. *held is the caller's to release, also
 * after a failure. */
MUST_CHECK enum err memo_get(struct memo *m, struct slice key, memo_make_fn make, const void *arg,
                             struct memo_item **held);
/* *held may be NULL. */
void memo_release(struct memo_item **held);
#define SCOPED_MEMO_ITEM(item) SCOPED(memo_release) struct memo_item *item = NULL

/* The steps of memo_get, for values that another thread makes. A new item must be filled once, and lives until then. */
MUST_CHECK enum err memo_hold(struct memo *m, struct slice key, struct memo_item **out, bool *out_new);
void memo_fill(struct memo_item *item, enum err result);
bool memo_filled(const struct memo_item *item);
/* Blocks the fiber, or the thread when called without one. */
MUST_CHECK enum err memo_wait(struct memo_item *item);

/* Until a filled item expires. */
uint64_t memo_left_ms(const struct memo_item *item);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_DNS_MEMO_H */
