#include "proto/base/verified.h"

#include <pthread.h>
#include <string.h>

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"

struct entry {
    struct hmap_node node;
    struct list lru;
    uint64_t use;   /* the number of its last use */
    unsigned wrong; /* wrong digests asked for since the last right one */
    struct verified v;
};

struct verified_table {
    pthread_mutex_t lock; /* held for a look-up only */
    struct hmap map;
    struct list lru; /* oldest first */
    uint64_t uses;
    uint32_t entries_max;
    uint64_t lifetime_ms;
};

enum err verified_open(uint32_t entries_max, uint64_t lifetime_ms, struct verified_table **out)
{
    struct verified_table *t = mem_zalloc(sizeof(*t));
    TRY_ALLOC(t);
    pthread_mutex_init(&t->lock, NULL);
    hmap_init(&t->map);
    list_init(&t->lru);
    t->entries_max = entries_max;
    t->lifetime_ms = lifetime_ms;
    *out = t;
    return OK;
}

static void entry_drop(struct verified_table *t, struct entry *e)
{
    hmap_remove(&t->map, &e->node);
    list_remove(&e->lru);
    explicit_bzero(e, sizeof(*e));
    mem_free(e);
}

void verified_close(struct verified_table *t)
{
    if (t == NULL) {
        return;
    }
    while (!list_empty(&t->lru)) {
        entry_drop(t, LIST_ENTRY(t->lru.next, struct entry, lru));
    }
    hmap_fini(&t->map);
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

static struct entry *entry_find(struct verified_table *t, struct account_id a, uint64_t key)
{
    for (struct hmap_node *n = hmap_first(&t->map, a.v); n != NULL; n = hmap_next(n)) {
        struct entry *e = HMAP_ENTRY(n, struct entry, node);
        if (e->v.account.v == a.v && e->v.key == key) {
            return e;
        }
    }
    return NULL;
}

/* NULL also for an entry that is too old. Another thread may have added the entry after now_ms was read. */
static struct entry *entry_live(struct verified_table *t, struct account_id a, uint64_t key, uint64_t now_ms)
{
    struct entry *e = entry_find(t, a, key);
    if (e != NULL && now_ms >= e->v.since_ms + t->lifetime_ms) {
        entry_drop(t, e);
        return NULL;
    }
    return e;
}

/* Takes the same time whatever differs. */
static bool digest_equal(const uint8_t *a, const uint8_t *b)
{
    uint8_t diff = 0;
    for (size_t i = 0; i < VERIFIED_DIGEST_BYTES; i++) {
        diff = (uint8_t)(diff | (a[i] ^ b[i]));
    }
    return diff == 0;
}

static void entry_use(struct verified_table *t, struct entry *e)
{
    e->wrong = 0;
    e->use = ++t->uses;
    list_remove(&e->lru);
    list_push_back(&t->lru, &e->lru);
}

static enum verified_match entry_match(struct verified_table *t, struct entry *e, const struct verified *asked)
{
    if (digest_equal(e->v.digest, asked->digest)) {
        entry_use(t, e);
        return VERIFIED_SAME;
    }
    if (++e->wrong >= VERIFIED_WRONG_MAX) {
        entry_drop(t, e);
    }
    return VERIFIED_OTHER;
}

enum verified_match verified_lookup(struct verified_table *t, const struct verified *asked, uint64_t now_ms,
                                    struct verified *out)
{
    enum verified_match match = VERIFIED_UNKNOWN;
    pthread_mutex_lock(&t->lock);
    struct entry *e = entry_live(t, asked->account, asked->key, now_ms);
    if (e != NULL) {
        *out = e->v;
        match = entry_match(t, e, asked);
    }
    pthread_mutex_unlock(&t->lock);
    return match;
}

bool verified_get(struct verified_table *t, struct account_id a, uint64_t key, uint64_t now_ms, struct verified *out)
{
    pthread_mutex_lock(&t->lock);
    struct entry *e = entry_live(t, a, key, now_ms);
    if (e != NULL) {
        *out = e->v;
    }
    pthread_mutex_unlock(&t->lock);
    return e != NULL;
}

bool verified_has(struct verified_table *t, const struct verified *v, uint64_t now_ms)
{
    struct verified known;
    return verified_get(t, v->account, v->key, now_ms, &known) && known.version == v->version &&
           digest_equal(known.digest, v->digest);
}

/* An account that uses new keys again and again replaces its own entries, not those of other accounts. */
static void keys_bound(struct verified_table *t, struct account_id a)
{
    struct entry *oldest = NULL;
    unsigned n = 0;
    for (struct hmap_node *h = hmap_first(&t->map, a.v); h != NULL; h = hmap_next(h)) {
        struct entry *e = HMAP_ENTRY(h, struct entry, node);
        if (oldest == NULL || e->use < oldest->use) {
            oldest = e;
        }
        n++;
    }
    if (n >= VERIFIED_KEYS_MAX) {
        entry_drop(t, oldest);
    }
}

/* NULL without memory: the next login needs a hash again. */
static struct entry *entry_new(struct verified_table *t, struct account_id a)
{
    keys_bound(t, a);
    if (t->map.count >= t->entries_max) {
        entry_drop(t, LIST_ENTRY(t->lru.next, struct entry, lru));
    }
    struct entry *e = mem_zalloc(sizeof(*e));
    if (e == NULL || hmap_insert(&t->map, &e->node, a.v) != OK) {
        mem_free(e);
        return NULL;
    }
    list_init(&e->lru);
    return e;
}

void verified_put(struct verified_table *t, const struct verified *v)
{
    if (t->entries_max == 0) {
        return;
    }
    pthread_mutex_lock(&t->lock);
    struct entry *e = entry_find(t, v->account, v->key);
    if (e == NULL) {
        e = entry_new(t, v->account);
    }
    if (e != NULL && e->v.version <= v->version) {
        e->v = *v;
        entry_use(t, e);
    }
    pthread_mutex_unlock(&t->lock);
}

/* A page ends at the end of a bucket, so that no pointer is kept between two pages. If a chain is longer than the
 * room left, its rest is left out. */
size_t verified_list(struct verified_table *t, size_t *io_at, struct verified_place *out, size_t max)
{
    size_t n = 0;
    pthread_mutex_lock(&t->lock);
    struct hmap_iter it = hmap_iter_make(&t->map);
    it.bucket = *io_at;
    while (n < max && (it.next != NULL || n + 100 <= max)) {
        struct hmap_node *h = hmap_iter_next(&it);
        if (h == NULL) {
            break;
        }
        const struct entry *e = HMAP_ENTRY(h, struct entry, node);
        out[n++] = (struct verified_place){e->v.account, e->v.shard, e->v.key};
    }
    pthread_mutex_unlock(&t->lock);
    *io_at = it.bucket;
    return n;
}
