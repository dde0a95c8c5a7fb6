#include "storage/node/archive/cold_source.h"

#include <poll.h>

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define RETRY_MS 3000
#define ROUNDS_MIN 2 /* and the most during an outage, when a client may ask for thousands of messages */
#define PAUSE_MS_FIRST 10u
#define AVOID_MS 60000
#define LOG_MS 1000
#define WHY_BYTES_MAX 1000

METRIC_COUNTER(metric_requests, "pillarbox_archive_read_requests_total",
               "Number of read requests sent to the archive's buckets on behalf of clients.");
METRIC_COUNTER(metric_bytes, "pillarbox_archive_read_bytes_total",
               "Bytes downloaded from the archive on behalf of clients.");
METRIC_HISTOGRAM(metric_seconds, "pillarbox_archive_read_seconds",
                 "Duration of read requests sent to the archive on behalf of clients.");

static enum err bucket_ask(struct cold_source *s, struct cold_download *d, struct buf *out, struct buf *why)
{
    const struct archive_object object = archive_object_of(&d->range.pack);
    struct archive_hedged_get get = {.buckets = &s->buckets,
                                     .range = {.key = object.key, .offset = d->range.offset, .bytes = d->range.bytes},
                                     .bucket = d->bucket,
                                     .exclusive = d->insists};
    const uint64_t began_us = clock_perf_us();
    uint64_t avoid_until_ms = 0;
    d->tried_ms = clock_mono_ms(s->clock);
    const enum err e = archive_hedge_get(&s->hedge, &get, out, why);
    if (get.bucket != d->bucket) {
        log_warn("archive.slow", "an archive bucket is slow, so reads use the other archive bucket for a minute",
                 LOG_STR("bucket", archive_bucket_name(d->bucket)));
        d->bucket = get.bucket;
    }
    metric_add(&metric_requests, 1 + get.hedged);
    metric_observe_us(&metric_seconds, clock_perf_us() - began_us);
    if (store_optional(e) != OK) {
        avoid_until_ms = clock_mono_ms(s->clock) + AVOID_MS;
    }
    __atomic_store_n(&s->avoid_until_ms[d->bucket], avoid_until_ms, __ATOMIC_RELAXED);
    TRY(e);
    metric_add(&metric_bytes, (int64_t)out->len);
    if (out->len < d->needed_bytes) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* ERR_NOTFOUND: every bucket says that it lacks the bytes. */
static enum err buckets_ask(struct cold_source *s, struct cold_download *d, struct buf *out, struct buf *why)
{
    enum err failure = ERR_NOTFOUND;
    buf_reset(why);
    for (size_t i = 0; i < s->buckets.n; i++, d->bucket = (d->bucket + 1) % s->buckets.n) {
        const enum err e = bucket_ask(s, d, out, why);
        if (e == OK) {
            return OK;
        }
        if (e != ERR_NOTFOUND) {
            failure = e;
            (void)!buf_append_str(why, ". ");
        }
    }
    return failure;
}

static bool may_retry(struct cold_source *s, unsigned rounds, uint64_t began_ms)
{
    const bool is_down = __atomic_load_n(&s->is_down, __ATOMIC_RELAXED);
    return !__atomic_load_n(&s->is_cancelled, __ATOMIC_RELAXED) &&
           (rounds < ROUNDS_MIN ||
            (!is_down && clock_mono_ms(s->clock) + (PAUSE_MS_FIRST << rounds) < began_ms + RETRY_MS));
}

enum err cold_source_get(struct cold_source *s, struct cold_download *d, struct buf *out)
{
    const uint64_t began_ms = clock_mono_ms(s->clock);
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (!d->insists) {
        d->bucket = archive_hedge_prefer(&s->hedge, d->bucket);
    }
    if (!d->insists && began_ms < __atomic_load_n(&s->avoid_until_ms[d->bucket], __ATOMIC_RELAXED)) {
        d->bucket = (d->bucket + 1) % s->buckets.n;
    }
    enum err e = buckets_ask(s, d, out, &why);
    for (unsigned rounds = 1; store_optional(e) != OK && may_retry(s, rounds, began_ms); rounds++) {
        (void)poll(NULL, 0, (int)rng_below(rng_system(), PAUSE_MS_FIRST << rounds));
        e = buckets_ask(s, d, out, &why);
    }
    __atomic_store_n(&s->is_down, store_optional(e) != OK, __ATOMIC_RELAXED);
    if (e == OK) {
        return OK;
    }
    if (d->tried_ms >= __atomic_load_n(&s->logged_ms, __ATOMIC_RELAXED) + LOG_MS) {
        const struct archive_object object = archive_object_of(&d->range.pack);
        __atomic_store_n(&s->logged_ms, d->tried_ms, __ATOMIC_RELAXED);
        log_warn("archive.read", "an archived attachment could not be downloaded", LOG_STR("object", object.key),
                 LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
    }
    return ERR_COLD;
}

void cold_source_cancel(struct cold_source *s)
{
    __atomic_store_n(&s->is_cancelled, true, __ATOMIC_RELAXED);
    archive_buckets_cancel(&s->buckets);
}
