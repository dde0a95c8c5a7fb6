#include "storage/method/proxy_table.h"

#include <pthread.h>

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/mail/proxy.h"

/* The id of the entry that stands for a freeze. A reader may have taken its snapshot before the freeze, and reach the
 * table after the freeze was found without leases. When the entry expires, so has the lease that this reader could
 * grant. */
#define FENCE 0

struct proxy_entry {
    struct hmap_node node; /* by the account alone */
    struct list age;
    uint64_t id;
    uint64_t version; /* of a fence */
    uint64_t until_ms;
};

struct proxy_shard {
    uint64_t term;
    uint64_t unsure_until_ms;
};

struct proxy_table {
    pthread_mutex_t lock; /* guards the fields below */
    struct hmap entries;
    struct list by_age; /* oldest first */
    struct proxy_shard shards[SHARDS_MAX + 1];
};

enum err proxy_table_new(struct proxy_table **out)
{
    struct proxy_table *t = mem_sparse(1, sizeof(*t));
    TRY_ALLOC(t);
    (void)pthread_mutex_init(&t->lock, NULL);
    hmap_init(&t->entries);
    list_init(&t->by_age);
    *out = t;
    return OK;
}

/* --- entries, with the lock held --- */

static void proxy_entry_drop(struct proxy_table *t, struct proxy_entry *e)
{
    hmap_remove(&t->entries, &e->node);
    list_remove(&e->age);
    mem_free(e);
}

static void proxy_entries_expire(struct proxy_table *t, uint64_t now_ms)
{
    LIST_FOREACH_SAFE (it, &t->by_age) {
        struct proxy_entry *e = LIST_ENTRY(it, struct proxy_entry, age);
        if (e->until_ms > now_ms) {
            break;
        }
        proxy_entry_drop(t, e);
    }
}

static struct proxy_entry *proxy_entry_find(const struct proxy_table *t, struct account_id a, uint64_t id)
{
    for (struct hmap_node *n = hmap_first(&t->entries, a.v); n != NULL; n = hmap_next(n)) {
        struct proxy_entry *e = HMAP_ENTRY(n, struct proxy_entry, node);
        if (e->id == id) {
            return e;
        }
    }
    return NULL;
}

static enum err proxy_entry_put(struct proxy_table *t, struct proxy_account a, uint64_t id, uint64_t now_ms)
{
    struct proxy_entry *e = proxy_entry_find(t, a.id, id);
    if (e == NULL && id != FENCE && t->entries.count >= PROXY_TABLE_LEASES_MAX) {
        return ERR_LIMIT;
    }
    if (e == NULL) {
        e = mem_zalloc(sizeof(*e));
        if (e == NULL || hmap_insert(&t->entries, &e->node, a.id.v) != OK) {
            mem_free(e);
            return ERR_NOMEM;
        }
        e->id = id;
        list_init(&e->age);
    }
    e->version = u64_max(e->version, a.version);
    e->until_ms = u64_max(e->until_ms, now_ms + PROXY_LEASE_WAIT_MS);
    list_remove(&e->age);
    list_push_back(&t->by_age, &e->age);
    return OK;
}

static bool has_lease(const struct proxy_table *t, struct account_id a)
{
    for (struct hmap_node *n = hmap_first(&t->entries, a.v); n != NULL; n = hmap_next(n)) {
        if (HMAP_ENTRY(n, struct proxy_entry, node)->id != FENCE) {
            return true;
        }
    }
    return false;
}

static void shard_doubt(struct proxy_shard *s, uint64_t now_ms)
{
    s->unsure_until_ms = u64_max(s->unsure_until_ms, now_ms + PROXY_LEASE_WAIT_MS);
}

/* --- the interface --- */

void proxy_table_free(struct proxy_table *t)
{
    if (t == NULL) {
        return;
    }
    proxy_entries_expire(t, UINT64_MAX);
    hmap_fini(&t->entries);
    (void)pthread_mutex_destroy(&t->lock);
    mem_sparse_free(t);
}

void proxy_table_lead(struct proxy_table *t, struct shard_id shard, uint64_t term, uint64_t now_ms)
{
    (void)pthread_mutex_lock(&t->lock);
    if (t->shards[shard.v].term != term) {
        t->shards[shard.v].term = term;
        shard_doubt(&t->shards[shard.v], now_ms);
    }
    (void)pthread_mutex_unlock(&t->lock);
}

void proxy_table_arrival(struct proxy_table *t, struct shard_id shard, uint64_t now_ms)
{
    if (shard.v > SHARDS_MAX) {
        return;
    }
    (void)pthread_mutex_lock(&t->lock);
    shard_doubt(&t->shards[shard.v], now_ms);
    (void)pthread_mutex_unlock(&t->lock);
}

enum err proxy_table_grant(struct proxy_table *t, struct proxy_account a, uint64_t lease, uint64_t now_ms)
{
    enum err e = ERR_STALE;
    (void)pthread_mutex_lock(&t->lock);
    proxy_entries_expire(t, now_ms);
    const struct proxy_entry *fence = proxy_entry_find(t, a.id, FENCE);
    if (fence == NULL || a.version >= fence->version) {
        e = proxy_entry_put(t, a, lease, now_ms);
    }
    (void)pthread_mutex_unlock(&t->lock);
    return e;
}

void proxy_table_release(struct proxy_table *t, struct account_id a, uint64_t lease)
{
    (void)pthread_mutex_lock(&t->lock);
    struct proxy_entry *e = proxy_entry_find(t, a, lease);
    if (e != NULL && lease != FENCE) {
        proxy_entry_drop(t, e);
    }
    (void)pthread_mutex_unlock(&t->lock);
}

bool proxy_table_busy(struct proxy_table *t, struct shard_id shard, struct proxy_account a, uint64_t now_ms)
{
    (void)pthread_mutex_lock(&t->lock);
    proxy_entries_expire(t, now_ms);
    bool busy =
        proxy_entry_put(t, a, FENCE, now_ms) != OK || now_ms < t->shards[shard.v].unsure_until_ms || has_lease(t, a.id);
    (void)pthread_mutex_unlock(&t->lock);
    return busy;
}
