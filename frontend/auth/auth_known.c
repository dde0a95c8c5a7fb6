#include "frontend/auth/auth_known.h"

#include <pthread.h>

#include "proto/base/hash.h"
#include "proto/base/mem.h"

#define ROWS 262144 /* a power of two */
#define ROW_SLOTS 4
#define KEEP_MS (UINT64_C(7) * 24 * 3600 * 1000)

struct slot {
    uint64_t key; /* 0: free */
    uint64_t seen_ms;
};

struct auth_known {
    pthread_mutex_t lock;
    struct slot rows[ROWS][ROW_SLOTS];
};

enum err auth_known_open(struct auth_known **out)
{
    struct auth_known *k = mem_zalloc(sizeof(*k));
    TRY_ALLOC(k);
    pthread_mutex_init(&k->lock, NULL);
    *out = k;
    return OK;
}

void auth_known_close(struct auth_known *k)
{
    if (k == NULL) {
        return;
    }
    pthread_mutex_destroy(&k->lock);
    mem_free(k);
}

/* The user's hash is rotated, so that user and address are not interchangeable. */
static uint64_t pair_key(struct slice user, struct slice ip)
{
    uint64_t u = hash_table_key(user.p, user.n);
    return ((u << 23 | u >> 41) ^ hash_table_key(ip.p, ip.n)) | 1;
}

/* The pair's slot, else the one that was not seen for longest. */
static struct slot *slot_of(struct auth_known *k, uint64_t key)
{
    struct slot *row = k->rows[key >> 32 & (ROWS - 1)];
    struct slot *oldest = row;
    for (size_t i = 0; i < ROW_SLOTS; i++) {
        if (row[i].key == key) {
            return &row[i];
        }
        if (row[i].seen_ms < oldest->seen_ms) {
            oldest = &row[i];
        }
    }
    return oldest;
}

void auth_known_add(struct auth_known *k, struct slice user, struct slice ip, uint64_t now_ms)
{
    uint64_t key = pair_key(user, ip);
    pthread_mutex_lock(&k->lock);
    *slot_of(k, key) = (struct slot){.key = key, .seen_ms = now_ms};
    pthread_mutex_unlock(&k->lock);
}

bool auth_known_has(struct auth_known *k, struct slice user, struct slice ip, uint64_t now_ms)
{
    uint64_t key = pair_key(user, ip);
    pthread_mutex_lock(&k->lock);
    const struct slot *s = slot_of(k, key);
    bool has = s->key == key && now_ms < s->seen_ms + KEEP_MS;
    pthread_mutex_unlock(&k->lock);
    return has;
}
