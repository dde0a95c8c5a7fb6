#include "frontend/backend/report_counter.h"

#include "frontend/backend/backend_internal.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/hmap.h"
#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define LOOK_EVERY_MS 1000 /* whether memory is getting short */
#define STORE_TIMEOUT_MS 5000
#define BATCH_ARENA_BYTES (4 * 1024 * 1024)

struct sum {
    struct hmap_node node;
    uint64_t number;
    size_t packed_bytes;
    uint8_t packed[];
};

struct sums {
    struct arena arena;
    struct hmap by_bytes;
    uint64_t unstored; /* events, also those that found no room */
};

struct report_counter {
    struct report_counter_config cfg;
    pthread_mutex_t lock; /* of sums */
    struct sums sums;
    struct job job;
};

/* --- sums in memory --- */

static void sums_init(struct sums *s, size_t bytes_max)
{
    arena_init(&s->arena, bytes_max);
    hmap_init(&s->by_bytes);
    s->unstored = 0;
}

static void sums_fini(struct sums *s)
{
    hmap_fini(&s->by_bytes);
    arena_fini(&s->arena);
}

/* NULL: there is no room for another one. */
static struct sum *sum_for(struct sums *s, struct slice packed, uint64_t hash)
{
    for (struct hmap_node *n = hmap_first(&s->by_bytes, hash); n != NULL; n = hmap_next(n)) {
        struct sum *sum = HMAP_ENTRY(n, struct sum, node);
        if (slice_eq(packed, slice_make(sum->packed, sum->packed_bytes))) {
            return sum;
        }
    }
    struct sum *sum = arena_alloc(&s->arena, sizeof(*sum) + packed.n);
    if (sum == NULL || hmap_insert(&s->by_bytes, &sum->node, hash) != OK) {
        return NULL;
    }
    sum->number = 0;
    sum->packed_bytes = packed.n;
    memcpy(sum->packed, packed.p, packed.n);
    return sum;
}

uint32_t report_counter_day(const struct report_counter *t)
{
    return report_day(backend_wall_ms(t->cfg.backend));
}

void report_counter_add(struct report_counter *t, const ProtobufCMessage *count)
{
    uint8_t scratch[REPORT_COUNT_BYTES_MAX];
    if (protobuf_c_message_get_packed_size(count) > REPORT_COUNTER_COUNT_BYTES_MAX) {
        metric_inc(t->cfg.dropped);
        return;
    }
    struct slice packed = slice_make(scratch, protobuf_c_message_pack(count, scratch));
    uint64_t hash = hash_table_key(packed.p, packed.n);
    pthread_mutex_lock(&t->lock);
    struct sum *sum = sum_for(&t->sums, packed, hash);
    if (sum != NULL) {
        sum->number++;
    }
    t->sums.unstored++;
    pthread_mutex_unlock(&t->lock);
}

/* --- storing --- */

static enum err store_batch(const struct report_counter_config *cfg, struct sum *const *sums, size_t n)
{
    ProtobufCMessage *counts[REPORT_BATCH_MAX];
    SCOPED_ARENA(arena, BATCH_ARENA_BYTES);
    SCOPED_REPLY(reply);
    ProtobufCAllocator allocator = backend_allocator(&arena);
    for (size_t i = 0; i < n; i++) {
        counts[i] = protobuf_c_message_unpack(cfg->count_type, &allocator, sums[i]->packed_bytes, sums[i]->packed);
        TRY_ALLOC(counts[i]);
        cfg->set_number(counts[i], sums[i]->number);
    }
    const struct backend_request request = {.call = cfg->make_call(counts, n, &arena), .timeout_ms = STORE_TIMEOUT_MS};
    TRY_ALLOC(request.call.request);
    return backend_call(cfg->backend, &request, &arena, &reply);
}

/* A batch that failed may have been added all the same, so it is not sent again, but after ERR_FULL. A sum that is
 * stored has the number 0. */
static enum err store_sums(const struct report_counter_config *cfg, struct sums *sums)
{
    struct hmap_iter it = hmap_iter_make(&sums->by_bytes);
    for (struct hmap_node *node = hmap_iter_next(&it); node != NULL;) {
        struct sum *batch[REPORT_BATCH_MAX];
        uint64_t events = 0;
        size_t n = 0;
        for (; node != NULL && n < REPORT_BATCH_MAX; node = hmap_iter_next(&it)) {
            batch[n] = HMAP_ENTRY(node, struct sum, node);
            events += batch[n++]->number;
        }
        TRY(store_batch(cfg, batch, n));
        sums->unstored -= events;
        for (size_t i = 0; i < n; i++) {
            batch[i]->number = 0;
        }
    }
    return OK;
}

/* Puts the sums that are not stored back, as far as there is room. */
static void sums_return(struct report_counter *t, struct sums *from)
{
    struct hmap_iter it = hmap_iter_make(&from->by_bytes);
    for (struct hmap_node *node = hmap_iter_next(&it); node != NULL; node = hmap_iter_next(&it)) {
        const struct sum *old = HMAP_ENTRY(node, struct sum, node);
        const struct slice packed = slice_make(old->packed, old->packed_bytes);
        pthread_mutex_lock(&t->lock);
        struct sum *sum = old->number > 0 ? sum_for(&t->sums, packed, hash_table_key(packed.p, packed.n)) : NULL;
        if (sum != NULL) {
            sum->number += old->number;
            t->sums.unstored += old->number;
            from->unstored -= old->number;
        }
        pthread_mutex_unlock(&t->lock);
    }
}

static void store_all(struct report_counter *t)
{
    pthread_mutex_lock(&t->lock);
    SCOPED(sums_fini) struct sums sums = t->sums;
    sums_init(&t->sums, t->cfg.bytes_max);
    pthread_mutex_unlock(&t->lock);
    if (store_sums(&t->cfg, &sums) == ERR_FULL) { /* the metric tells of other errors */
        sums_return(t, &sums);
    }
    metric_add(t->cfg.dropped, (int64_t)sums.unstored);
}

static bool is_half_full(struct report_counter *t)
{
    pthread_mutex_lock(&t->lock);
    bool half = t->sums.arena.used_bytes >= t->cfg.bytes_max / 2;
    pthread_mutex_unlock(&t->lock);
    return half;
}

/* The sums stay in memory while the directory cannot take them. */
static void report_counter_run(void *arg)
{
    struct report_counter *t = arg;
    const struct report_counter_config *cfg = &t->cfg;
    uint64_t stored_ms = clock_mono_ms(clock_system());
    while (job_sleep(&t->job, u64_min(cfg->every_ms, LOOK_EVERY_MS)) == OK) {
        uint64_t now_ms = clock_mono_ms(clock_system());
        bool due = now_ms - stored_ms >= cfg->every_ms || is_half_full(t);
        if (due && backend_ready(cfg->backend) && backend_has(cfg->backend, feature_of_method(cfg->method))) {
            stored_ms = now_ms;
            store_all(t);
        }
    }
    store_all(t);
}

enum err report_counter_open(const struct report_counter_config *cfg, struct report_counter **out)
{
    struct report_counter *t = mem_zalloc(sizeof(*t));
    TRY_ALLOC(t);
    t->cfg = *cfg;
    pthread_mutex_init(&t->lock, NULL);
    sums_init(&t->sums, cfg->bytes_max);
    metric_register(cfg->dropped);
    enum err e = job_start(&t->job, "pb-report-sums", report_counter_run, t);
    if (e != OK) {
        report_counter_close(t);
        return e;
    }
    *out = t;
    return OK;
}

void report_counter_close(struct report_counter *t)
{
    if (t != NULL) {
        job_stop(&t->job);
        sums_fini(&t->sums);
        pthread_mutex_destroy(&t->lock);
        mem_free(t);
    }
}
