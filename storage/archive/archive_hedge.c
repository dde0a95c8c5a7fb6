#include "storage/archive/archive_hedge.h"

#include <poll.h>
#include <stdio.h>

#include "proto/base/cond.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/base/thread.h"

#define DELAY_MS 1500
#define EXPECTED_BYTES_PER_MS 4096
#define EXTRA_DELAY_MS_MAX 5000
#define SLOW_MS 60000
/* The first request is restarted only this long after the hedge was due, so that a race of two failing buckets ends. */
#define RESTART_FIRST_MS 6000

_Static_assert(ARCHIVE_BUCKETS_MAX == 2, "the other bucket is 1 - bucket");

/* One request. It has its own thread, because a stalled name lookup cannot be interrupted. */
struct hedge_request {
    struct hedge_race *race;
    struct bucket *bucket;
    bool stopped;          /* atomic */
    struct buf bytes, why; /* The thread owns these while it is running. */
    bool running;          /* This and `result` are protected by the race's mutex. */
    enum err result;
};

/* The caller and the threads share a race, and the last of them frees it. */
struct hedge_race {
    unsigned refs; /* atomic */
    struct archive_hedge *hedge;
    char key[BUCKET_KEY_BYTES];
    struct bucket_range range;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    struct hedge_request first, second;
};

static void race_unref(struct hedge_race **io_race)
{
    struct hedge_race *race = *io_race;
    if (race == NULL || __atomic_sub_fetch(&race->refs, 1, __ATOMIC_ACQ_REL) > 0) {
        return;
    }
    buf_fini(&race->first.bytes);
    buf_fini(&race->first.why);
    buf_fini(&race->second.bytes);
    buf_fini(&race->second.why);
    pthread_cond_destroy(&race->changed);
    pthread_mutex_destroy(&race->mutex);
    mem_free(race);
}

static struct hedge_race *race_new(struct archive_hedge *h, const struct archive_hedged_get *get, const struct buf *out,
                                   const struct buf *why)
{
    struct hedge_race *race = mem_alloc(sizeof(*race));
    if (race == NULL) {
        return NULL;
    }
    const struct hedge_request request = {.race = race,
                                          .result = ERR_UNAVAILABLE,
                                          .bytes.limit_bytes = out->limit_bytes,
                                          .why.limit_bytes = why->limit_bytes - why->len};
    *race = (struct hedge_race){.refs = 1, .hedge = h, .range = get->range, .first = request, .second = request};
    (void)snprintf(race->key, sizeof(race->key), "%s", get->range.key);
    race->range.key = race->key;
    race->first.bucket = get->buckets->at[get->bucket];
    race->second.bucket = get->buckets->at[1 - get->bucket];
    pthread_mutex_init(&race->mutex, NULL);
    pthread_cond_init(&race->changed, NULL);
    return race;
}

static void *hedge_request_run(void *arg)
{
    struct hedge_request *r = arg;
    struct hedge_race *race = r->race;
    struct archive_hedge *h = race->hedge;
    struct bucket_range range = race->range;
    buf_reset(&r->why);
    range.stopped = &r->stopped;
    const enum err e = r->bucket->get_range(r->bucket, range, &r->bytes, &r->why);
    pthread_mutex_lock(&race->mutex);
    r->result = e;
    r->running = false;
    pthread_cond_signal(&race->changed);
    pthread_mutex_unlock(&race->mutex);
    race_unref(&race);
    (void)__atomic_sub_fetch(&h->n_threads, 1, __ATOMIC_RELEASE);
    return NULL;
}

/* The caller holds the mutex, so the thread cannot end before it is counted. */
static enum err hedge_request_start(struct hedge_request *r)
{
    pthread_t thread;
    TRY(thread_create("pb-archive-get", hedge_request_run, r, &thread));
    (void)pthread_detach(thread);
    r->running = true;
    (void)__atomic_add_fetch(&r->race->refs, 1, __ATOMIC_RELAXED);
    (void)__atomic_add_fetch(&r->race->hedge->n_threads, 1, __ATOMIC_RELAXED);
    return OK;
}

static bool hedge_request_is_complete(const struct hedge_request *r)
{
    return !r->running && r->result == OK && r->bytes.len == r->race->range.bytes;
}

/* Starts the request, or restarts it after a temporary failure. Returns whether it did. */
static bool hedge_request_retry(struct hedge_request *r)
{
    return !r->running && r->result == ERR_UNAVAILABLE && hedge_request_start(r) == OK;
}

/* Returns the request whose result counts, or NULL if no thread can be created. The caller holds the mutex. */
static struct hedge_request *race_run(struct hedge_race *race, bool *out_hedged)
{
    uint64_t hedge_at_ms = clock_mono_ms(clock_system()) + DELAY_MS + race->range.bytes / EXPECTED_BYTES_PER_MS +
                           __atomic_load_n(&race->hedge->extra_delay_ms, __ATOMIC_RELAXED);
    const uint64_t restart_until_ms = hedge_at_ms + RESTART_FIRST_MS;
    if (hedge_request_start(&race->first) != OK) {
        return NULL;
    }
    while (!hedge_request_is_complete(&race->second)) {
        const uint64_t now_ms = clock_mono_ms(clock_system());
        if (hedge_request_is_complete(&race->first) || (!race->first.running && !race->second.running)) {
            return &race->first;
        }
        if (now_ms >= hedge_at_ms) {
            hedge_at_ms = now_ms + DELAY_MS;
            *out_hedged = hedge_request_retry(&race->second) || *out_hedged;
            if (now_ms < restart_until_ms) {
                (void)hedge_request_retry(&race->first);
            }
        }
        cond_wait_ms(&race->changed, &race->mutex, hedge_at_ms - now_ms);
    }
    return &race->second;
}

/* If the node's own link is the bottleneck, hedging only adds traffic. A futile hedge therefore delays the next ones,
 * and that delay shrinks again with each download that needs none. */
static void hedge_record(struct archive_hedge *h, const struct archive_hedged_get *get, bool overtaken)
{
    uint64_t extra_ms = __atomic_load_n(&h->extra_delay_ms, __ATOMIC_RELAXED);
    if (overtaken) {
        extra_ms = 0;
        __atomic_store_n(&h->slow_until_ms[get->bucket], clock_mono_ms(clock_system()) + SLOW_MS, __ATOMIC_RELAXED);
        __atomic_store_n(&h->slow_until_ms[1 - get->bucket], 0, __ATOMIC_RELAXED);
    } else if (get->hedged) {
        extra_ms = u64_min(extra_ms + DELAY_MS, EXTRA_DELAY_MS_MAX);
    } else {
        extra_ms = extra_ms * 7 / 8;
    }
    __atomic_store_n(&h->extra_delay_ms, extra_ms, __ATOMIC_RELAXED);
}

size_t archive_hedge_prefer(const struct archive_hedge *h, size_t bucket)
{
    if (clock_mono_ms(clock_system()) < __atomic_load_n(&h->slow_until_ms[bucket], __ATOMIC_RELAXED)) {
        return 1 - bucket;
    }
    return bucket;
}

enum err archive_hedge_get(struct archive_hedge *h, struct archive_hedged_get *get, struct buf *out, struct buf *why)
{
    struct bucket *b = get->buckets->at[get->bucket];
    if (get->exclusive || get->buckets->n < 2 || !b->can_stop_range) {
        return b->get_range(b, get->range, out, why);
    }
    SCOPED(race_unref) struct hedge_race *race = race_new(h, get, out, why);
    TRY_ALLOC(race);
    pthread_mutex_lock(&race->mutex);
    struct hedge_request *winner = race_run(race, &get->hedged);
    pthread_mutex_unlock(&race->mutex);
    if (winner == NULL) {
        return b->get_range(b, get->range, out, why);
    }
    __atomic_store_n(&race->first.stopped, true, __ATOMIC_RELEASE);
    __atomic_store_n(&race->second.stopped, true, __ATOMIC_RELEASE);
    hedge_record(h, get, winner == &race->second);
    if (winner == &race->second) {
        get->bucket = 1 - get->bucket;
    }
    const struct buf previous = *out;
    *out = winner->bytes;
    winner->bytes = previous;
    return explain_error(buf_append_slice(why, buf_slice(&winner->why)), winner->result);
}

void archive_hedge_drain(const struct archive_hedge *h)
{
    while (__atomic_load_n(&h->n_threads, __ATOMIC_ACQUIRE) > 0) {
        (void)poll(NULL, 0, 1);
    }
}
