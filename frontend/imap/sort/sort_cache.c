#include "frontend/imap/sort/sort_cache.h"

#include <pthread.h>

#include "proto/base/mem.h"
#include "proto/base/metrics.h"

METRIC_GAUGE(metric_bytes, "pillarbox_imap_sort_cache_bytes", "Memory used by the cache of keys for SORT and THREAD.");

static struct {
    pthread_mutex_t lock;
    struct hmap by_account; /* the id is the hash, so a chain has all tables of an account */
    struct list by_age;     /* the one that was unused for longest comes first */
    uint64_t uses;
    size_t bytes; /* with the entries that have left the cache and are still in use */
} cache = {.lock = PTHREAD_MUTEX_INITIALIZER, .by_age = {&cache.by_age, &cache.by_age}};

void sort_cache_metrics_register(void)
{
    metric_register(&metric_bytes);
}

struct sort_entry *sort_entry_new(const struct sort_cache_key *key)
{
    struct sort_entry *e = mem_zalloc(sizeof(*e));
    if (e != NULL) {
        e->key = *key;
        e->refs = 1;
        list_init(&e->by_age);
    }
    return e;
}

size_t sort_entry_bytes(const struct sort_entry *e)
{
    return sizeof(*e) + e->table.bytes + e->table.uids.cap * sizeof(struct uidset_run);
}

static void cache_lock(void)
{
    (void)pthread_mutex_lock(&cache.lock); /* cannot fail: not recursive, initialised */
}

/* Freeing takes time, so it is done without the lock. */
static void cache_unlock_and_free(struct list *unused)
{
    metric_set(&metric_bytes, (int64_t)cache.bytes);
    (void)pthread_mutex_unlock(&cache.lock);
    LIST_FOREACH_SAFE (it, unused) {
        struct sort_entry *e = LIST_ENTRY(it, struct sort_entry, by_age);
        sort_table_fini(&e->table);
        mem_free(e);
    }
}

/* --- with the lock held --- */

static void entry_drop_ref(struct sort_entry *e, struct list *unused)
{
    if (--e->refs == 0) {
        cache.bytes -= e->counted_bytes;
        list_push_back(unused, &e->by_age);
    }
}

static void entry_evict(struct sort_entry *e, struct list *unused)
{
    hmap_remove(&cache.by_account, &e->by_account);
    list_remove(&e->by_age);
    entry_drop_ref(e, unused);
}

static void entry_use(struct sort_entry *e)
{
    e->refs++;
    e->used = ++cache.uses;
    list_remove(&e->by_age);
    list_push_back(&cache.by_age, &e->by_age);
}

static struct sort_entry *entry_find(const struct sort_cache_key *key)
{
    for (struct hmap_node *n = hmap_first(&cache.by_account, key->account); n != NULL; n = hmap_next(n)) {
        struct sort_entry *e = HMAP_ENTRY(n, struct sort_entry, by_account);
        if (e->key.mailbox == key->mailbox && e->key.uidvalidity == key->uidvalidity &&
            memcmp(e->key.criteria, key->criteria, sizeof(key->criteria)) == 0) {
            return e;
        }
    }
    return NULL;
}

/* The next entry to go, so that an account has at most bytes_max and room for a table. NULL: none has to. */
static struct sort_entry *account_excess(uint64_t account, size_t bytes_max)
{
    struct sort_entry *oldest = NULL;
    size_t bytes = 0;
    size_t tables = 0;
    for (struct hmap_node *n = hmap_first(&cache.by_account, account); n != NULL; n = hmap_next(n)) {
        struct sort_entry *e = HMAP_ENTRY(n, struct sort_entry, by_account);
        bytes += e->counted_bytes;
        tables++;
        if (oldest == NULL || e->used < oldest->used) {
            oldest = e;
        }
    }
    return bytes > bytes_max || tables >= SORT_CACHE_ACCOUNT_TABLES_MAX ? oldest : NULL;
}

static bool make_room_for(const struct sort_cache_key *key, size_t bytes, size_t bytes_max, struct list *unused)
{
    struct sort_entry *e = entry_find(key);
    if (e != NULL) {
        entry_evict(e, unused);
    }
    while ((e = account_excess(key->account, bytes_max / 2 - bytes)) != NULL) {
        entry_evict(e, unused);
    }
    while (cache.bytes + bytes > bytes_max && !list_empty(&cache.by_age)) {
        entry_evict(LIST_ENTRY(cache.by_age.next, struct sort_entry, by_age), unused);
    }
    return cache.bytes + bytes <= bytes_max;
}

/* --- these take the lock --- */

void sort_entry_unref(struct sort_entry *e)
{
    struct list unused;
    if (e == NULL) {
        return;
    }
    list_init(&unused);
    cache_lock();
    entry_drop_ref(e, &unused);
    cache_unlock_and_free(&unused);
}

struct sort_entry *sort_cache_get(const struct sort_cache_key *key)
{
    cache_lock();
    struct sort_entry *e = entry_find(key);
    if (e != NULL) {
        entry_use(e);
    }
    (void)pthread_mutex_unlock(&cache.lock);
    return e;
}

bool sort_cache_put(struct sort_entry *e, size_t bytes_max)
{
    struct list unused;
    size_t bytes = sort_entry_bytes(e);
    if (bytes > bytes_max / 2) {
        return false;
    }
    list_init(&unused);
    cache_lock();
    bool kept = make_room_for(&e->key, bytes, bytes_max, &unused) &&
                hmap_insert(&cache.by_account, &e->by_account, e->key.account) == OK;
    if (kept) {
        e->counted_bytes = bytes;
        cache.bytes += bytes;
        entry_use(e);
    }
    cache_unlock_and_free(&unused);
    return kept;
}
