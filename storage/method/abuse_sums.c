#include "storage/method/abuse_sums.h"

#include <pthread.h>

#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

struct abuse_sums {
    pthread_mutex_t lock;
    size_t n_rows;
    struct guard_count slots[];
};

enum err abuse_sums_new(size_t rows, struct abuse_sums **out)
{
    struct abuse_sums *s = mem_zalloc(sizeof(*s) + rows * ABUSE_SUMS_ROW_SLOTS * sizeof(s->slots[0]));
    TRY_ALLOC(s);
    pthread_mutex_init(&s->lock, NULL);
    s->n_rows = rows;
    *out = s;
    return OK;
}

void abuse_sums_free(struct abuse_sums *s)
{
    if (s != NULL) {
        pthread_mutex_destroy(&s->lock);
        mem_free(s);
    }
}

static uint32_t value_now(const struct guard_count *slot, uint64_t now_ms)
{
    return now_ms < slot->until_ms ? slot->value : 0;
}

static void row_put(struct guard_count *row, const struct guard_count *count, uint64_t now_ms)
{
    struct guard_count *smallest = row;
    for (struct guard_count *slot = row; slot < row + ABUSE_SUMS_ROW_SLOTS; slot++) {
        if (slot->key == count->key && slot->frontend == count->frontend) {
            *slot = *count;
            return;
        }
        if (value_now(slot, now_ms) < value_now(smallest, now_ms)) {
            smallest = slot;
        }
    }
    if (value_now(smallest, now_ms) < count->value) {
        *smallest = *count;
    }
}

uint32_t abuse_sums_update(struct abuse_sums *s, const struct guard_count *count, uint64_t now_ms)
{
    struct guard_count *row =
        &s->slots[hash_table_key(&count->key, sizeof(count->key)) % s->n_rows * ABUSE_SUMS_ROW_SLOTS];
    uint64_t others = 0;
    pthread_mutex_lock(&s->lock);
    row_put(row, count, now_ms);
    for (size_t i = 0; i < ABUSE_SUMS_ROW_SLOTS; i++) {
        if (row[i].key == count->key && row[i].frontend != count->frontend) {
            others += value_now(&row[i], now_ms);
        }
    }
    pthread_mutex_unlock(&s->lock);
    return (uint32_t)u64_min(others, UINT32_MAX);
}
