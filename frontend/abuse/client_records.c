#include "frontend/abuse/client_records.h"

#include <pthread.h>

#include "proto/base/mem.h"

#define ROW_SLOTS 32
#define ROWS (2 * ABUSE_SHARDS_MAX * CLIENT_RECORDS_MAX / ROW_SLOTS)
#define CURRENT_MS 5000

struct slot {
    uint64_t key;
    uint64_t timestamp; /* twice the time, and one more when the record is withdrawn */
};

struct record_table {
    struct client_record unsent[CLIENT_RECORDS_UNSENT_MAX];
    size_t n_unsent;
    struct slot rows[ROWS][ROW_SLOTS];
};

struct client_records {
    pthread_mutex_t lock;
    uint64_t current_ms; /* atomic */
    struct record_table kinds[CLIENT_RECORD_KINDS];
};

enum err client_records_new(struct client_records **out)
{
    struct client_records *n = mem_zalloc(sizeof(*n));
    TRY_ALLOC(n);
    pthread_mutex_init(&n->lock, NULL);
    *out = n;
    return OK;
}

void client_records_free(struct client_records *n)
{
    if (n != NULL) {
        pthread_mutex_destroy(&n->lock);
        mem_free(n);
    }
}

/* The key's slot, else the one with the oldest record. */
static struct slot *slot_for(struct record_table *table, uint64_t key)
{
    struct slot *row = table->rows[hash_table_key(&key, sizeof(key)) % ROWS];
    struct slot *oldest = row;
    for (struct slot *s = row; s < row + ROW_SLOTS; s++) {
        if (s->key == key) {
            return s;
        }
        if (s->timestamp < oldest->timestamp) {
            oldest = s;
        }
    }
    return oldest;
}

static struct slot slot_of(struct client_record record)
{
    return (struct slot){.key = record.key, .timestamp = record.at_ms * 2 + record.withdrawn};
}

static bool slot_lives(const struct slot *s, enum client_record_kind kind, uint64_t now_ms)
{
    return s->key != 0 && now_ms < s->timestamp / 2 + client_record_lifetime_ms(kind);
}

bool client_records_get(struct client_records *n, enum client_record_kind kind, uint64_t key, uint64_t now_ms,
                        struct client_record *out)
{
    pthread_mutex_lock(&n->lock);
    const struct slot s = *slot_for(&n->kinds[kind], key);
    pthread_mutex_unlock(&n->lock);
    if (s.key != key || !slot_lives(&s, kind, now_ms)) {
        return false;
    }
    *out = (struct client_record){.key = key, .at_ms = s.timestamp / 2, .withdrawn = s.timestamp % 2 == 1};
    return true;
}

void client_records_make(struct client_records *n, enum client_record_kind kind, struct client_record record)
{
    struct record_table *table = &n->kinds[kind];
    pthread_mutex_lock(&n->lock);
    struct slot *s = slot_for(table, record.key);
    bool displaces_allowlisted =
        kind == CLIENT_RECORD_ALLOWLIST && s->key != record.key && slot_lives(s, kind, record.at_ms);
    if (table->n_unsent < CLIENT_RECORDS_UNSENT_MAX) {
        table->unsent[table->n_unsent++] = record;
    }
    if (!displaces_allowlisted) {
        *s = slot_of(record);
    }
    pthread_mutex_unlock(&n->lock);
}

bool client_records_have_room(struct client_records *n, enum client_record_kind kind)
{
    struct client_record oldest;
    return client_records_unsent(n, kind, &oldest, 1) < CLIENT_RECORDS_UNSENT_MAX;
}

bool client_records_current(const struct client_records *n, uint64_t now_ms)
{
    return now_ms < __atomic_load_n(&n->current_ms, __ATOMIC_RELAXED) + CURRENT_MS;
}

void client_records_learn(struct client_records *n, enum client_record_kind kind, struct client_record record)
{
    pthread_mutex_lock(&n->lock);
    *slot_for(&n->kinds[kind], record.key) = slot_of(record);
    pthread_mutex_unlock(&n->lock);
}

void client_records_set_current(struct client_records *n, uint64_t now_ms)
{
    __atomic_store_n(&n->current_ms, now_ms, __ATOMIC_RELAXED);
}

size_t client_records_unsent(struct client_records *n, enum client_record_kind kind, struct client_record *out,
                             size_t n_max)
{
    pthread_mutex_lock(&n->lock);
    size_t all = n->kinds[kind].n_unsent;
    memcpy(out, n->kinds[kind].unsent, size_min(all, n_max) * sizeof(*out));
    pthread_mutex_unlock(&n->lock);
    return all;
}

void client_records_sent(struct client_records *n, enum client_record_kind kind, size_t count)
{
    struct record_table *table = &n->kinds[kind];
    pthread_mutex_lock(&n->lock);
    table->n_unsent -= count;
    memmove(table->unsent, table->unsent + count, table->n_unsent * sizeof(table->unsent[0]));
    pthread_mutex_unlock(&n->lock);
}
