#include "frontend/limits/counters.h"

#include <pthread.h>

#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define ROWS 32768
#define ROW_SLOTS 8
#define ROWS_AT_ONCE 256 /* that counters_take_due looks at while it holds the lock */
#define SHARE_FROM 32    /* this fraction of the limit */
#define REPEAT_MS 3000
#define BELIEVED_MS 10000 /* what one frontend says of open connections, and what another one has heard */
#define NO_END UINT64_MAX

struct slot {
    uint64_t key;
    uint64_t own_until_ms;
    uint64_t others_until_ms;
    uint32_t own;
    uint32_t others;
    uint32_t taken_ms; /* the low bits of the time */
    bool shared;
    bool used; /* since it was taken */
};

struct counters {
    pthread_mutex_t lock;
    size_t next_row; /* of counters_take_due */
    bool has_shared[ROWS];
    struct slot rows[ROWS][ROW_SLOTS];
};

enum err counters_new(struct counters **out)
{
    struct counters *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    pthread_mutex_init(&c->lock, NULL);
    *out = c;
    return OK;
}

void counters_free(struct counters *c)
{
    if (c != NULL) {
        pthread_mutex_destroy(&c->lock);
        mem_free(c);
    }
}

static uint32_t slot_own(const struct slot *s, uint64_t now_ms)
{
    return now_ms < s->own_until_ms ? s->own : 0;
}

static uint32_t slot_total(const struct slot *s, uint64_t now_ms)
{
    uint64_t others = now_ms < s->others_until_ms ? s->others : 0;
    return (uint32_t)u64_min(slot_own(s, now_ms) + others, UINT32_MAX);
}

/* Anybody can compute keys, but not which of them share a row. */
static size_t row_of(uint64_t key)
{
    return hash_table_key(&key, sizeof(key)) % ROWS;
}

static struct slot *slot_find(struct slot *row, uint64_t key)
{
    for (size_t i = 0; i < ROW_SLOTS; i++) {
        if (row[i].key == key) {
            return &row[i];
        }
    }
    return NULL;
}

static struct slot *slot_make(struct slot *row, uint64_t key, uint64_t now_ms)
{
    struct slot *smallest = row;
    for (size_t i = 1; i < ROW_SLOTS; i++) {
        if (slot_total(&row[i], now_ms) < slot_total(smallest, now_ms)) {
            smallest = &row[i];
        }
    }
    *smallest = (struct slot){.key = key};
    return smallest;
}

uint32_t counters_get(struct counters *c, uint64_t key, uint64_t now_ms)
{
    struct slot *row = c->rows[row_of(key)];
    uint32_t total = 0;
    pthread_mutex_lock(&c->lock);
    struct slot *s = slot_find(row, key);
    if (s != NULL) {
        s->used = true;
        total = slot_total(s, now_ms);
    }
    pthread_mutex_unlock(&c->lock);
    return total;
}

static void slot_add(struct slot *s, const struct count *count, uint64_t now_ms)
{
    if (slot_own(s, now_ms) == 0) {
        s->own = 0;
        s->own_until_ms = count->window_ms == 0 ? NO_END : now_ms + count->window_ms;
    }
    s->own += s->own < UINT32_MAX;
    s->used = true;
    s->shared = s->shared || (count->limit > 0 && s->own >= count->limit / SHARE_FROM);
}

uint32_t counters_add(struct counters *c, const struct count *count, uint64_t now_ms)
{
    size_t row = row_of(count->key);
    pthread_mutex_lock(&c->lock);
    struct slot *s = slot_find(c->rows[row], count->key);
    if (s == NULL) {
        s = slot_make(c->rows[row], count->key, now_ms);
    }
    slot_add(s, count, now_ms);
    c->has_shared[row] = c->has_shared[row] || s->shared;
    uint32_t total = slot_total(s, now_ms);
    pthread_mutex_unlock(&c->lock);
    return total;
}

void counters_lower(struct counters *c, uint64_t key)
{
    struct slot *row = c->rows[row_of(key)];
    pthread_mutex_lock(&c->lock);
    struct slot *s = slot_find(row, key);
    if (s != NULL && s->own > 0) {
        s->own--;
        s->used = true;
    }
    pthread_mutex_unlock(&c->lock);
}

static struct count_update slot_take(struct slot *s, uint64_t now_ms)
{
    struct count_update r = {.key = s->key, .value = slot_own(s, now_ms), .keep_ms = BELIEVED_MS};
    if (s->own_until_ms != NO_END) {
        r.keep_ms = (uint32_t)u64_minus(s->own_until_ms, now_ms);
    }
    s->shared = r.value > 0 || s->used;
    s->used = false;
    s->taken_ms = (uint32_t)now_ms;
    return r;
}

/* out has room for a whole row. */
static size_t row_take(struct counters *c, size_t row, uint64_t now_ms, struct count_update *out)
{
    size_t n = 0;
    c->has_shared[row] = false;
    for (struct slot *s = c->rows[row]; s < c->rows[row] + ROW_SLOTS; s++) {
        if (s->shared && (s->used || (uint32_t)now_ms - s->taken_ms >= REPEAT_MS)) {
            out[n++] = slot_take(s, now_ms);
        }
        c->has_shared[row] = c->has_shared[row] || s->shared;
    }
    return n;
}

size_t counters_take_due(struct counters *c, uint64_t now_ms, struct count_update *out, size_t n_max)
{
    size_t n = 0;
    for (size_t left = ROWS; left > 0 && n + ROW_SLOTS <= n_max;) {
        pthread_mutex_lock(&c->lock);
        for (size_t i = 0; i < ROWS_AT_ONCE && n + ROW_SLOTS <= n_max; i++, left--) {
            if (c->has_shared[c->next_row]) {
                n += row_take(c, c->next_row, now_ms, out + n);
            }
            c->next_row = (c->next_row + 1) % ROWS;
        }
        pthread_mutex_unlock(&c->lock);
    }
    return n;
}

void counters_heard(struct counters *c, uint64_t key, uint32_t others, uint64_t now_ms)
{
    struct slot *row = c->rows[row_of(key)];
    pthread_mutex_lock(&c->lock);
    struct slot *s = slot_find(row, key);
    if (s != NULL) {
        s->others = s->shared ? others : 0; /* nobody would correct it any more */
        s->others_until_ms = now_ms + BELIEVED_MS;
    }
    pthread_mutex_unlock(&c->lock);
}
