#include "storage/node/writer/prefetcher.h"

#include <sys/resource.h>

#include "proto/base/bytes.h"
#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/pool.h"
#include "replication/log/key.h"
#include "storage/apply/fsm.h"
#include "storage/kv/kv_dry_run.h"

#define THREADS 16
#define BULK_THREADS_MAX 4 /* for jobs that are not urgent: they are long, and may be many */
#define ACTIVE_MS_PER_MISS 250
#define ACTIVE_MS_MAX 10000
#define RUNS_PER_MISS 16 /* they take about as long as a read from a slow disk */
#define RUNS_MAX 1024
#define COUNT_US 4000 /* between looks at the writer's misses, each of which is a system call */

METRIC_COUNTER(
    metric_writer_misses, "pillarbox_store_writer_misses_total",
    "Number of pages that the writer thread had to read from disk itself. Each such read delays all writes.");
METRIC_COUNTER(metric_prefetch_misses, "pillarbox_store_prefetch_misses_total",
               "Number of pages that other threads have prefetched from disk for the writer thread.");
METRIC_COUNTER(
    metric_dry_runs, "pillarbox_store_dry_runs_total",
    "Number of dry runs of writes that other threads have performed to prefetch pages for the writer thread.");

/* What a thread has taken: one of the two. */
struct work {
    struct account_write *write;
    struct repl_prefetch *job;
};

struct jobs {
    struct repl_prefetch *first;
    struct repl_prefetch *last;
};

struct prefetcher {
    const struct node_common *node;
    uint64_t dedupe_ms;
    struct prefetcher_events on;
    struct pool *pool;
    uint64_t active_until_ms; /* atomic */
    uint64_t runs_left;       /* atomic; an update may be lost */
    uint32_t n_writes;        /* atomic: in the queue */
    int64_t writer_misses;    /* so far */
    uint64_t count_at_us;

    /* under the pool's lock */
    struct write_queue writes;
    struct jobs urgent;
    struct jobs bulk;
    uint32_t bulk_running;
};

static _Thread_local struct work taken;

/* --- whether dry runs pay --- */

static bool is_active(struct prefetcher *p)
{
    return __atomic_load_n(&p->runs_left, __ATOMIC_RELAXED) > 0 &&
           clock_perf_us() / 1000 < __atomic_load_n(&p->active_until_ms, __ATOMIC_RELAXED);
}

static void runs_count(struct prefetcher *p, uint64_t more, uint64_t done)
{
    const uint64_t left = u64_minus(__atomic_load_n(&p->runs_left, __ATOMIC_RELAXED) + more, done);
    __atomic_store_n(&p->runs_left, u64_min(left, RUNS_MAX), __ATOMIC_RELAXED);
}

/* Returns the calling thread's misses since *io_total was counted. */
static int64_t misses_count(struct prefetcher *p, int64_t *io_total)
{
    struct rusage r = {.ru_majflt = 0};
    (void)getrusage(RUSAGE_THREAD, &r);
    const int64_t misses = r.ru_majflt - *io_total;
    *io_total += misses;
    if (misses > 0) {
        const uint64_t now = clock_perf_us() / 1000;
        const uint64_t left = u64_minus(__atomic_load_n(&p->active_until_ms, __ATOMIC_RELAXED), now);
        const uint64_t more = (uint64_t)misses * ACTIVE_MS_PER_MISS;
        __atomic_store_n(&p->active_until_ms, now + u64_min(left + more, ACTIVE_MS_MAX), __ATOMIC_RELAXED);
        runs_count(p, (uint64_t)misses * RUNS_PER_MISS, 0);
    }
    return misses;
}

/* --- the order of work, under the pool's lock --- */

static struct repl_prefetch *job_take(struct jobs *from)
{
    struct repl_prefetch *job = from->first;
    from->first = (struct repl_prefetch *)(void *)job->node.next;
    return job;
}

/* A shard has one urgent job at a time, so they leave room for writes. */
static void *work_take(void *owner)
{
    struct prefetcher *p = owner;
    taken = (struct work){NULL, NULL};
    if (p->bulk.first != NULL && p->bulk_running < BULK_THREADS_MAX) {
        taken.job = job_take(&p->bulk);
        p->bulk_running++;
    } else if (p->urgent.first != NULL) {
        taken.job = job_take(&p->urgent);
    } else {
        taken.write = write_queue_take(&p->writes);
    }
    return taken.job != NULL || taken.write != NULL ? &taken : NULL;
}

void prefetcher_submit(struct prefetcher *p, struct account_write *w)
{
    if (__atomic_load_n(&p->n_writes, __ATOMIC_ACQUIRE) == 0 && !is_active(p)) {
        p->on.write_ready(p->on.ctx, &w->proposal);
        return;
    }
    __atomic_add_fetch(&p->n_writes, 1, __ATOMIC_RELAXED);
    pool_lock(p->pool);
    if (write_queue_add(&p->writes, w)) {
        pool_wake(p->pool);
    }
    pool_unlock(p->pool);
}

static void job_submit(void *ctx, struct repl_prefetch *job)
{
    struct prefetcher *p = ctx;
    struct jobs *to = job->is_urgent ? &p->urgent : &p->bulk;
    job->node.next = NULL;
    pool_lock(p->pool);
    if (to->first == NULL) {
        to->first = job;
    } else {
        to->last->node.next = &job->node;
    }
    to->last = job;
    pool_wake(p->pool);
    pool_unlock(p->pool);
}

struct repl_prefetcher prefetcher_for_turn(struct prefetcher *p)
{
    const uint64_t now_us = clock_perf_us();
    if (now_us >= p->count_at_us) {
        p->count_at_us = now_us + COUNT_US;
        metric_add(&metric_writer_misses, misses_count(p, &p->writer_misses));
    }
    return (struct repl_prefetcher){.submit = job_submit, .ctx = p, .is_warm = !is_active(p)};
}

/* --- the threads --- */

static enum err fsm_run(const struct work *w, struct storage_fsm *fsm, uint32_t replica, struct kv_txn *snapshot)
{
    struct repl_fsm bound = {.ctx = NULL};
    SCOPED_TXN(t);
    TRY(kv_dry_run_begin(snapshot, &t));
    storage_fsm_bind(fsm, &bound);
    if (w->job != NULL) {
        return w->job->run(w->job, t, &bound);
    }
    return repl_prefetch_proposal(&w->write->proposal, replica, t, &bound);
}

static enum err dry_run(const struct prefetcher *p, const struct work *w)
{
    struct storage_fsm_config cfg = {.dedupe_ms = p->dedupe_ms};
    struct storage_fsm *fsm;
    uint64_t term;
    SCOPED_TXN(snapshot);
    if (w->job != NULL) {
        cfg.shard = w->job->shard;
        key_state_prefix(w->job->replica, cfg.prefix);
    } else {
        cfg.shard.v = w->write->proposal.shard;
        if (!volume_leads(p->node->volume, cfg.shard, &term)) {
            return ERR_NOT_LEADER;
        }
        TRY(volume_state_prefix(p->node->volume, cfg.shard, cfg.prefix));
    }
    TRY(kv_begin(p->node->kv, false, &snapshot));
    TRY(storage_fsm_new(&cfg, &fsm));
    const enum err e = fsm_run(w, fsm, get_be32(cfg.prefix), snapshot);
    storage_fsm_free(fsm);
    return e;
}

/* The write is handed on under the lock, before a later one of its account can be. */
static void write_end(struct prefetcher *p, struct account_write *w)
{
    pool_lock(p->pool);
    if (write_queue_done(&p->writes, w)) {
        pool_wake(p->pool);
    }
    p->on.write_ready(p->on.ctx, &w->proposal);
    pool_unlock(p->pool);
    __atomic_sub_fetch(&p->n_writes, 1, __ATOMIC_RELEASE);
}

static void job_end(struct prefetcher *p, struct repl_prefetch *job)
{
    pool_lock(p->pool);
    p->bulk_running -= !job->is_urgent;
    pool_unlock(p->pool);
    p->on.job_ready(p->on.ctx, job);
}

static void work_run(void *owner, void *memory, void *work)
{
    struct prefetcher *p = owner;
    const struct work *w = work;
    if (is_active(p) || (w->job != NULL && w->job->is_scan)) {
        (void)!dry_run(p, w); /* the volume meets the same error, and knows what to do */
        metric_add(&metric_prefetch_misses, misses_count(p, memory));
        metric_inc(&metric_dry_runs);
        runs_count(p, 0, 1);
    }
    if (w->job != NULL) {
        job_end(p, w->job);
    } else {
        write_end(p, w->write);
    }
}

/* --- life --- */

enum err prefetcher_new(const struct node_common *n, uint64_t dedupe_ms, const struct prefetcher_events *on,
                        struct prefetcher **out)
{
    struct prefetcher *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    p->node = n;
    p->dedupe_ms = dedupe_ms;
    p->on = *on;
    write_queue_init(&p->writes);
    const struct pool_config cfg = {.name = "pb-prefetch",
                                    .threads = THREADS,
                                    .memory_bytes = sizeof(int64_t), /* its misses */
                                    .owner = p,
                                    .take = work_take,
                                    .run = work_run};
    const enum err e = pool_open(&cfg, &p->pool);
    if (e != OK) {
        mem_free(p);
        return e;
    }
    (void)misses_count(p, &(int64_t){0}); /* this thread has opened the store */
    *out = p;
    return OK;
}

void prefetcher_free(struct prefetcher *p)
{
    if (p != NULL) {
        pool_close(p->pool);
        mem_free(p);
    }
}
