#include "frontend/imap/content/imap_full_record_pool.h"

#include <pthread.h>

#include "proto/base/assert.h"
#include "proto/base/mem.h"

struct kept {
    struct imap_full_record_key key;
    enum imap_full_record_part part;
    uint8_t *bytes; /* NULL: the place is free */
    size_t n;
    uint64_t used; /* pool.uses when it was last found */
};

static struct {
    pthread_mutex_t lock;
    struct kept kept[IMAP_FULL_RECORD_RECORDS_MAX];
    size_t bytes;
    uint64_t uses;                            /* counts every find and keep: the smallest `used` is the oldest record */
    uint64_t makers[IMAP_FULL_RECORD_PLACES]; /* accounts, 0 = free */
} pool = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void pool_lock(void)
{
    (void)pthread_mutex_lock(&pool.lock); /* cannot fail: not recursive, initialised */
}

static void pool_unlock(void)
{
    (void)pthread_mutex_unlock(&pool.lock);
}

static struct kept *pool_find(const struct imap_full_record_key *key, enum imap_full_record_part part)
{
    for (size_t i = 0; i < IMAP_FULL_RECORD_RECORDS_MAX; i++) {
        struct kept *k = &pool.kept[i];
        if (k->bytes != NULL && k->part >= part && k->key.uid == key->uid && k->key.mailbox == key->mailbox &&
            k->key.account == key->account && k->key.rev2 == key->rev2) {
            return k;
        }
    }
    return NULL;
}

static enum err kept_use(const struct kept *k, imap_full_record_fn fn, void *ctx)
{
    struct msg_record record;
    TRY(msg_record_decode(slice_make(k->bytes, k->n), &record));
    return fn(ctx, &record);
}

bool imap_full_record_find(const struct imap_full_record_key *key, enum imap_full_record_part part,
                           imap_full_record_fn fn, void *ctx, enum err *out_err)
{
    pool_lock();
    struct kept *k = pool_find(key, part);
    if (k != NULL) {
        k->used = ++pool.uses;
        *out_err = kept_use(k, fn, ctx);
    }
    pool_unlock();
    return k != NULL;
}

static void pool_drop(struct kept *k)
{
    mem_free(k->bytes);
    pool.bytes -= k->n;
    *k = (struct kept){.bytes = NULL};
}

static struct kept *oldest(void)
{
    struct kept *first = NULL;
    for (size_t i = 0; i < IMAP_FULL_RECORD_RECORDS_MAX; i++) {
        struct kept *k = &pool.kept[i];
        if (k->bytes != NULL && (first == NULL || k->used < first->used)) {
            first = k;
        }
    }
    return first;
}

static struct kept *make_room(size_t n)
{
    while (pool.bytes > 0 && pool.bytes + n > IMAP_FULL_RECORD_BYTES_MAX) {
        pool_drop(oldest());
    }
    for (size_t i = 0; i < IMAP_FULL_RECORD_RECORDS_MAX; i++) {
        if (pool.kept[i].bytes == NULL) {
            return &pool.kept[i];
        }
    }
    struct kept *k = oldest();
    pool_drop(k);
    return k;
}

enum err imap_full_record_keep(const struct imap_full_record_key *key, enum imap_full_record_part part,
                               struct slice record)
{
    uint8_t *copy = mem_dup(record.p, record.n);
    TRY_ALLOC(copy);
    pool_lock();
    struct kept *same = pool_find(key, IMAP_FULL_RECORD_ENVELOPE);
    if (same != NULL) {
        pool_drop(same);
    }
    *make_room(record.n) = (struct kept){.key = *key, .part = part, .bytes = copy, .n = record.n, .used = ++pool.uses};
    pool.bytes += record.n;
    pool_unlock();
    return OK;
}

bool imap_full_record_place_take(uint64_t account)
{
    size_t mine = 0;
    size_t place = IMAP_FULL_RECORD_PLACES;
    pool_lock();
    for (size_t i = 0; i < IMAP_FULL_RECORD_PLACES; i++) {
        if (pool.makers[i] == account) {
            mine++;
        }
        if (pool.makers[i] == 0) {
            place = i;
        }
    }
    bool ok = place < IMAP_FULL_RECORD_PLACES && mine < IMAP_FULL_RECORD_PLACES_EACH;
    if (ok) {
        pool.makers[place] = account;
    }
    pool_unlock();
    return ok;
}

void imap_full_record_place_give(uint64_t account)
{
    size_t i = 0;
    pool_lock();
    while (i < IMAP_FULL_RECORD_PLACES && pool.makers[i] != account) {
        i++;
    }
    ASSERT(i < IMAP_FULL_RECORD_PLACES);
    pool.makers[i] = 0;
    pool_unlock();
}
