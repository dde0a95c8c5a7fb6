#include "storage/node/archive/cold_reads.h"

#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/pool.h"
#include "proto/base/scope.h"
#include "storage/node/archive/cold_cache.h"
#include "storage/node/archive/cold_source.h"

#define THREADS 16
#define ACCOUNT_THREADS_MAX 4
/* Of downloads and waiting requests together. A request holds one of the RPC server's 1,024 contexts. */
#define PENDING_MAX 384
#define ACCOUNT_PENDING_MAX 48
#define READ_AHEAD_FROM_BYTES (4 * COLD_BLOCK_BYTES)
#define SLOW_DOWNLOAD_MS 4000
#define EXPIRY_MS 200

METRIC_GAUGE(metric_cache, "pillarbox_archive_cache_bytes", "Bytes of archive packs cached in this node's memory.");

struct waiter {
    struct list node; /* first */
    struct cold_wait wait;
    uint64_t since_ms;
};

struct download {
    struct list node; /* first */
    struct cold_download get;
    uint32_t run_bytes; /* it doubles while an account reads on in order */
    bool is_running;
    size_t n_waiters;
    struct list waiters;
};

struct cold_reads {
    struct cold_source source;
    struct job expiry;
    struct pool *threads;
    /* Under its lock. */
    bool is_stopped;
    struct cold_cache cache;
    struct list downloads;
    struct account_id running[THREADS]; /* 0: a free place */
};

static struct download *download_at(struct list *node)
{
    return LIST_ENTRY(node, struct download, node);
}

static uint32_t range_end(const struct archive_range *r)
{
    return r->offset + r->bytes;
}

/* --- planning downloads; all under the lock --- */

static struct download *download_find(struct cold_reads *c, const struct archive_name *pack, uint32_t offset)
{
    LIST_FOREACH (it, &c->downloads) {
        const struct archive_range *r = &download_at(it)->get.range;
        if (archive_name_eq(&r->pack, pack) && r->offset <= offset && offset < range_end(r)) {
            return download_at(it);
        }
    }
    return NULL;
}

static bool is_absent(struct cold_reads *c, const struct archive_name *pack, uint32_t offset)
{
    return cold_cache_find(&c->cache, pack, offset) == NULL && download_find(c, pack, offset) == NULL;
}

static enum err pending_check(struct cold_reads *c, struct account_id a)
{
    size_t all = 0;
    size_t own = 0;
    LIST_FOREACH (it, &c->downloads) {
        const size_t n = 1 + download_at(it)->n_waiters;
        all += n;
        own += n * (download_at(it)->get.range.pack.account.v == a.v);
    }
    if (c->is_stopped) {
        return ERR_UNAVAILABLE;
    }
    if (all >= PENDING_MAX || own >= ACCOUNT_PENDING_MAX) {
        return ERR_OVERLOAD;
    }
    return OK;
}

/* want begins with a block. The download takes whole blocks, up to one that is there or on its way. NULL: no memory. */
static struct download *download_add(struct cold_reads *c, struct archive_range want, uint32_t run_bytes)
{
    struct download *d = mem_zalloc(sizeof(*d));
    uint32_t bytes = COLD_BLOCK_BYTES;
    if (d == NULL) {
        return NULL;
    }
    while (bytes < u32_max(want.bytes, run_bytes) && is_absent(c, &want.pack, want.offset + bytes)) {
        bytes += COLD_BLOCK_BYTES;
    }
    d->get.range = want;
    d->get.range.bytes = u32_min(bytes, want.pack_bytes - want.offset);
    d->get.needed_bytes = u32_min(want.bytes, d->get.range.bytes);
    d->run_bytes = run_bytes;
    list_init(&d->waiters);
    list_push_back(&c->downloads, &d->node);
    pool_wake(c->threads);
    return d;
}

static uint32_t run_doubled(const struct cold_block *before)
{
    return u32_min(2 * before->run_bytes, ARCHIVE_RANGE_BYTES_MAX);
}

/* A client that fetches a whole mailbox misses the block behind one that it has, or the first of the next pack. */
static uint32_t run_bytes_of(const struct cold_reads *c, const struct archive_range *want)
{
    const struct cold_block *before = cold_cache_latest(&c->cache, want->pack.account);
    if (want->offset > 0) {
        before = cold_cache_find(&c->cache, &want->pack, want->offset - 1);
    }
    if (before == NULL || (want->offset == 0 && range_end(&before->range) < before->range.pack_bytes)) {
        return COLD_BLOCK_BYTES;
    }
    return run_doubled(before);
}

static void read_ahead(struct cold_reads *c, struct cold_block *b)
{
    const struct archive_range next = {b->range.pack, b->range.pack_bytes, b->next_offset, 1};
    b->next_offset = 0;
    if (next.offset != 0 && is_absent(c, &next.pack, next.offset) && pending_check(c, next.pack.account) == OK) {
        download_add(c, next, run_doubled(b));
    }
}

/* Returns the bucket to ask instead. */
static size_t damaged_drop(struct cold_reads *c, const struct archive_reader *r)
{
    const struct cold_block *b = cold_cache_find(&c->cache, &r->missed.pack, r->damaged_offset);
    const size_t other = b == NULL ? 0 : (b->bucket + 1) % c->source.buckets.n;
    for (uint32_t i = r->missed.offset / COLD_BLOCK_BYTES; i * COLD_BLOCK_BYTES < range_end(&r->missed); i++) {
        cold_cache_drop(&c->cache, cold_cache_find(&c->cache, &r->missed.pack, i * COLD_BLOCK_BYTES));
    }
    return other;
}

/* The part from the first block on that the cache lacks. */
static struct archive_range missing_part(const struct cold_reads *c, struct archive_range want)
{
    const uint32_t end = range_end(&want);
    for (want.offset -= want.offset % COLD_BLOCK_BYTES; want.offset < end; want.offset += COLD_BLOCK_BYTES) {
        const struct cold_block *b = cold_cache_find(&c->cache, &want.pack, want.offset);
        if (b == NULL || range_end(&b->range) < u32_min(end, want.offset + COLD_BLOCK_BYTES)) {
            break;
        }
    }
    want.bytes = (uint32_t)u64_minus(end, want.offset);
    return want;
}

/* *out stays NULL if all has come meanwhile. */
static enum err download_plan(struct cold_reads *c, const struct archive_reader *r, struct download **out)
{
    size_t bucket = 0;
    TRY(pending_check(c, r->missed.pack.account));
    if (r->damaged) {
        bucket = damaged_drop(c, r);
    }
    const struct archive_range want = missing_part(c, r->missed);
    if (want.bytes == 0 || (*out = download_find(c, &want.pack, want.offset)) != NULL) {
        return OK;
    }
    *out = download_add(c, want, r->damaged ? COLD_BLOCK_BYTES : run_bytes_of(c, &want));
    TRY_ALLOC(*out);
    (*out)->get.bucket = bucket;
    (*out)->get.insists = r->damaged;
    return OK;
}

/* --- waiting; all under the lock --- */

static enum err waiter_add(struct cold_reads *c, const struct archive_reader *r, const struct cold_wait *wait)
{
    struct download *d = NULL;
    TRY(download_plan(c, r, &d));
    if (wait != NULL && d == NULL) {
        wait->done(wait->ctx, wait->request, OK);
    } else if (wait != NULL) {
        struct waiter *w = mem_alloc(sizeof(*w));
        TRY_ALLOC(w);
        *w = (struct waiter){.wait = *wait, .since_ms = clock_mono_ms(c->source.clock)};
        list_push_back(&d->waiters, &w->node);
        d->n_waiters++;
    }
    return OK;
}

static void waiter_end(struct download *d, struct waiter *w, enum err status)
{
    list_remove(&w->node);
    d->n_waiters--;
    w->wait.done(w->wait.ctx, w->wait.request, status);
    mem_free(w);
}

static void waiters_expire(struct cold_reads *c, uint64_t now_ms, enum err status)
{
    LIST_FOREACH (at, &c->downloads) {
        LIST_FOREACH_SAFE (it, &download_at(at)->waiters) {
            struct waiter *w = LIST_ENTRY(it, struct waiter, node);
            if (w->wait.until_ms <= now_ms) {
                waiter_end(download_at(at), w, status);
            }
        }
    }
}

/* --- the threads --- */

static void expiry_run(void *arg)
{
    struct cold_reads *c = arg;
    while (job_sleep(&c->expiry, EXPIRY_MS) == OK) {
        pool_lock(c->threads);
        waiters_expire(c, clock_mono_ms(c->source.clock), ERR_COLD);
        pool_unlock(c->threads);
    }
}

static size_t running_count(const struct cold_reads *c, struct account_id a)
{
    size_t n = 0;
    for (size_t i = 0; i < THREADS; i++) {
        n += c->running[i].v == a.v;
    }
    return n;
}

static void running_replace(struct cold_reads *c, struct account_id from, struct account_id to)
{
    for (size_t i = 0; i < THREADS; i++) {
        if (c->running[i].v == from.v) {
            c->running[i] = to;
            return;
        }
    }
}

static void *download_take(void *owner)
{
    struct cold_reads *c = owner;
    LIST_FOREACH (it, &c->downloads) {
        struct download *d = download_at(it);
        if (!d->is_running && running_count(c, d->get.range.pack.account) < ACCOUNT_THREADS_MAX) {
            running_replace(c, (struct account_id){0}, d->get.range.pack.account);
            d->is_running = true;
            return d;
        }
    }
    return NULL;
}

static enum err blocks_download(struct cold_reads *c, struct download *d)
{
    const struct archive_range *all = &d->get.range;
    SCOPED_BUF(bytes, all->bytes);
    TRY(cold_source_get(&c->source, &d->get, &bytes));
    /* Halve the next download instead of doubling it, so that it does not outlast the request that waits for it. */
    if (clock_mono_ms(c->source.clock) > d->get.tried_ms + SLOW_DOWNLOAD_MS) {
        d->run_bytes = u32_max(d->run_bytes / 4, COLD_BLOCK_BYTES / 2);
    }
    for (uint32_t at = 0; at < bytes.len; at += COLD_BLOCK_BYTES) {
        const struct slice part = slice_sub(buf_slice(&bytes), at, at + COLD_BLOCK_BYTES);
        struct cold_block *b = mem_alloc(sizeof(*b) + part.n);
        TRY_ALLOC(b);
        *b = (struct cold_block){.range = {all->pack, all->pack_bytes, all->offset + at, (uint32_t)part.n},
                                 .bucket = d->get.bucket,
                                 .run_bytes = d->run_bytes};
        memcpy(b + 1, part.p, part.n);
        if (at == 0 && d->run_bytes >= READ_AHEAD_FROM_BYTES && range_end(all) < all->pack_bytes) {
            b->next_offset = range_end(all);
        }
        pool_lock(c->threads);
        cold_cache_add(&c->cache, b);
        pool_unlock(c->threads);
    }
    return OK;
}

/* A request that has come after the last try began gets a try of its own: the bucket may be back. */
static void download_run(void *owner, void *memory, void *work)
{
    struct cold_reads *c = owner;
    struct download *d = work;
    const bool failed = blocks_download(c, d) != OK;
    (void)memory;
    pool_lock(c->threads);
    LIST_FOREACH_SAFE (it, &d->waiters) {
        struct waiter *w = LIST_ENTRY(it, struct waiter, node);
        waiter_end(d, w, failed && w->since_ms <= d->get.tried_ms ? ERR_COLD : OK);
    }
    list_remove(&d->node);
    running_replace(c, d->get.range.pack.account, (struct account_id){0});
    metric_set(&metric_cache, (int64_t)c->cache.bytes);
    pool_unlock(c->threads);
    mem_free(d);
}

/* --- the interface --- */

static enum err blocks_copy(struct cold_reads *c, const struct archive_range *range, struct buf *out)
{
    for (uint32_t at = range->offset; at < range_end(range);) {
        struct cold_block *b = cold_cache_find(&c->cache, &range->pack, at);
        if (b == NULL || at >= range_end(&b->range)) {
            return ERR_COLD;
        }
        const uint32_t n = u32_min(range_end(range), range_end(&b->range)) - at;
        TRY(buf_append(out, (const uint8_t *)(b + 1) + (at - b->range.offset), n));
        cold_cache_use(&c->cache, b);
        read_ahead(c, b);
        at += n;
    }
    return OK;
}

static enum err cached_copy(void *ctx, const struct archive_range *range, struct buf *out)
{
    struct cold_reads *c = ctx;
    if (c == NULL) {
        return ERR_COLD;
    }
    pool_lock(c->threads);
    const enum err e = blocks_copy(c, range, out);
    pool_unlock(c->threads);
    return e;
}

struct archive_reader cold_reads_reader(struct cold_reads *c)
{
    return (struct archive_reader){.copy = cached_copy, .ctx = c};
}

enum err cold_reads_fetch(struct cold_reads *c, const struct archive_reader *r, const struct cold_wait *wait)
{
    if (c == NULL || r->missed.bytes == 0) {
        return ERR_COLD;
    }
    pool_lock(c->threads);
    const enum err e = waiter_add(c, r, wait);
    pool_unlock(c->threads);
    return e;
}

enum err cold_reads_open(const struct archive_buckets *buckets, uint64_t cache_bytes, struct clock *clock,
                         struct cold_reads **out)
{
    struct cold_reads *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    const struct pool_config pc = {
        .name = "pb-cold-reads", .threads = THREADS, .owner = c, .take = download_take, .run = download_run};
    c->source = (struct cold_source){.buckets = *buckets, .clock = clock};
    cold_cache_init(&c->cache, cache_bytes);
    list_init(&c->downloads);
    if (pool_open(&pc, &c->threads) != OK || job_start(&c->expiry, "pb-cold-reads", expiry_run, c) != OK) {
        cold_reads_close(c);
        return ERR_NOMEM;
    }
    *out = c;
    return OK;
}

void cold_reads_stop(struct cold_reads *c)
{
    if (c == NULL) {
        return;
    }
    pool_lock(c->threads);
    c->is_stopped = true;
    waiters_expire(c, UINT64_MAX, ERR_UNAVAILABLE);
    pool_unlock(c->threads);
    cold_source_cancel(&c->source);
}

void cold_reads_close(struct cold_reads *c)
{
    if (c == NULL) {
        return;
    }
    job_stop(&c->expiry);
    pool_close(c->threads);
    archive_hedge_drain(&c->source.hedge);
    cold_cache_fini(&c->cache);
    mem_free(c);
}
