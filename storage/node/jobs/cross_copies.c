#include "storage/node/jobs/cross_copies.h"

#include "proto/base/fault.h"
#include "proto/base/job.h"
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "storage/driver/cross_driver.h"
#include "storage/node/archive/cold_reads.h"
#include "storage/node/jobs/propose_wait.h"

#define RUNS_MAX 64    /* each with one batch in memory */
#define SEARCH_MS 500  /* for rows that another leader has left, or that have come with their account */
#define PAUSE_MS 100   /* after a batch that failed */
#define REMOTE_MS 5000 /* a leader that has died is asked again elsewhere well within CROSS_STALL_MS */

METRIC_COUNTER(metric_cross_copies_bytes, "pillarbox_cross_copy_bytes_total",
               "Bytes sent for COPY and MOVE between accounts.");
METRIC_COUNTER(metric_retries, "pillarbox_cross_copy_retries_total",
               "Number of steps of COPY and MOVE between accounts that had to be retried.");

/* The work on one cross copy. */
struct run {
    struct cross_driver driver;
    struct archive_reader archive;
    struct propose_wait wait;
    struct propose_step steps[CROSS_BATCH_MAX];
    struct buf results[CROSS_BATCH_MAX];
    bool sent;        /* the driver's batch is out */
    uint64_t next_ms; /* of the next batch; monotonic */
};

struct cross_copies {
    struct worker worker;
    struct job job;
    bool search_due; /* atomic */
    /* The job's thread only: */
    struct shard_id shard; /* the search goes on here, behind `after`; 0: it has ended */
    struct cross_key after;
    size_t n;
    struct run *runs[RUNS_MAX];
};

/* --- one cross copy --- */

static void run_free(struct run *r)
{
    propose_wait_all(&r->wait);
    propose_wait_fini(&r->wait);
    for (size_t i = 0; i < CROSS_BATCH_MAX; i++) {
        buf_fini(&r->results[i]);
    }
    cross_driver_fini(&r->driver);
    mem_free(r);
}

static enum err run_add(struct cross_copies *c)
{
    struct run *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    cross_driver_init(&r->driver, c->shard, &c->after);
    r->archive = cold_reads_reader(c->worker.node->cold_reads);
    r->driver.archive = &r->archive;
    propose_wait_init(&r->wait);
    r->wait.wakes = &c->job;
    for (size_t i = 0; i < CROSS_BATCH_MAX; i++) {
        buf_init(&r->results[i], RPC_FRAME_BYTES_MAX);
    }
    c->runs[c->n++] = r;
    return OK;
}

static enum err batch_make(const struct cross_copies *c, struct run *r)
{
    const struct node_common *node = c->worker.node;
    struct store s;
    SCOPED_TXN(t);
    TRY(worker_led_prefix(&c->worker, r->driver.from, s.prefix));
    TRY(kv_begin(node->kv, false, &t));
    s.t = t;
    return cross_driver_next(&r->driver, &s, node_n_shards(node) - 1, clock_wall_ms(node->clock));
}

static void batch_send(const struct cross_copies *c, struct run *r)
{
    for (size_t i = 0; i < r->driver.n; i++) {
        const struct cross_request *q = &r->driver.batch[i];
        struct proposal_spec spec = {.shard = q->shard,
                                     .account = q->account,
                                     .method = q->method,
                                     .request_id = q->own_id ? &r->driver.name.id : NULL,
                                     .op = q->staged_index != 0 ? slice_str("") : buf_slice(&q->op),
                                     .body = buf_slice(&q->body),
                                     .staged_index = q->staged_index,
                                     .staged_offset = q->staged_offset,
                                     .staged_raw_bytes = q->staged_raw_bytes,
                                     .remote_ms = REMOTE_MS};
        fault_pass(q->own_id ? FAULT_HANDOFF_AFTER : FAULT_HANDOFF_BEFORE); /* the same moments as of a handoff */
        buf_reset(&r->results[i]);
        metric_add(&metric_cross_copies_bytes, (int64_t)(q->op.len + q->body.len));
        propose_wait_add(&c->worker, &spec, &r->wait, &r->steps[i], &r->results[i]);
    }
    r->sent = true;
}

/* False: it has failed. */
static bool cross_copies_batch_answered(const struct cross_copies *c, struct run *r)
{
    for (size_t i = 0; i < r->driver.n; i++) {
        cross_driver_answered(&r->driver, &r->driver.batch[i], ERR_RECEIVED(r->steps[i].status),
                              buf_slice(&r->results[i]));
    }
    r->sent = false;
    return cross_driver_batch_end(&r->driver, clock_wall_ms(c->worker.node->clock));
}

static void failure_log(struct shard_id shard, enum err e)
{
    if (e != OK && e != ERR_NOTFOUND && e != ERR_UNAVAILABLE) {
        log_warn("cross_copy.retry", "a COPY or MOVE between accounts failed and will be retried",
                 LOG_U64("shard", shard.v), LOG_ERR(e));
    }
}

/* Goes on until the run has to wait. False: it is over here. One that fails gives its place to those that wait. */
static bool run_advance(const struct cross_copies *c, struct run *r, uint64_t now_ms)
{
    while (propose_wait_is_over(&r->wait)) {
        if (r->sent && !cross_copies_batch_answered(c, r)) {
            metric_inc(&metric_retries);
            r->next_ms = now_ms + PAUSE_MS;
        }
        if (now_ms < r->next_ms) {
            return c->n < RUNS_MAX;
        }
        enum err e = batch_make(c, r);
        if (e == ERR_COLD) { /* if the bytes do not come, the driver cancels the copy */
            (void)!cold_reads_fetch(c->worker.node->cold_reads, &r->archive, NULL);
            r->next_ms = now_ms + PAUSE_MS;
            continue;
        }
        if (e != OK) {
            failure_log(r->driver.from, e);
            return false;
        }
        batch_send(c, r);
    }
    return true;
}

/* --- all of them --- */

static bool is_running(const struct cross_copies *c)
{
    for (size_t i = 0; i < c->n; i++) {
        const struct cross_driver *d = &c->runs[i]->driver;
        if (d->from.v == c->shard.v && memcmp(&d->name, &c->after, sizeof(d->name)) == 0) {
            return true;
        }
    }
    return false;
}

/* ERR_NOTFOUND, ERR_UNAVAILABLE: the shard has no more for this node. */
static enum err shard_search(struct cross_copies *c, struct kv_txn *t)
{
    struct store s = {.t = t};
    TRY(worker_led_prefix(&c->worker, c->shard, s.prefix));
    while (c->n < RUNS_MAX) {
        TRY(cross_copy_next(&s, &c->after));
        if (!is_running(c)) {
            TRY(run_add(c));
        }
    }
    return OK;
}

/* Gives the free places to further rows. It goes round all shards before it begins again, so each row gets one. */
static void search(struct cross_copies *c)
{
    SCOPED_TXN(t);
    if (c->shard.v == 0 && __atomic_exchange_n(&c->search_due, false, __ATOMIC_ACQUIRE)) {
        c->shard.v = 1;
    }
    if (c->shard.v == 0 || kv_begin(c->worker.node->kv, false, &t) != OK) {
        return;
    }
    for (; c->shard.v < node_n_shards(c->worker.node); c->shard.v++) {
        enum err e = shard_search(c, t);
        if (e == OK) {
            return;
        }
        failure_log(c->shard, e);
        c->after = (struct cross_key){.account = {0}};
    }
    c->shard.v = 0;
}

/* Returns how long there is nothing to do but for answers. */
static uint64_t runs_advance(struct cross_copies *c, uint64_t now_ms)
{
    const bool was_full = c->n == RUNS_MAX;
    uint64_t rest_ms = SEARCH_MS;
    for (size_t i = 0; i < c->n;) {
        struct run *r = c->runs[i];
        if (run_advance(c, r, now_ms)) {
            rest_ms = r->sent ? rest_ms : PAUSE_MS;
            i++;
        } else {
            c->runs[i] = c->runs[--c->n];
            run_free(r);
        }
    }
    const bool waiting = c->shard.v != 0 || __atomic_load_n(&c->search_due, __ATOMIC_RELAXED);
    return was_full && waiting && c->n < RUNS_MAX ? 1 : rest_ms;
}

static void cross_copies_run(void *arg)
{
    struct cross_copies *c = arg;
    uint64_t search_ms = 0;
    uint64_t rest_ms;
    do {
        const uint64_t now_ms = clock_mono_ms(c->worker.node->clock);
        if (now_ms >= search_ms) {
            search_ms = now_ms + SEARCH_MS;
            __atomic_store_n(&c->search_due, true, __ATOMIC_RELAXED);
        }
        search(c);
        rest_ms = runs_advance(c, now_ms);
    } while (job_sleep(&c->job, rest_ms) == OK);
    while (c->n > 0) {
        run_free(c->runs[--c->n]);
    }
}

/* --- life --- */

enum err cross_copies_new(const struct worker *by, struct cross_copies **out)
{
    struct cross_copies *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    c->worker = *by;
    *out = c;
    return OK;
}

enum err cross_copies_start(struct cross_copies *c)
{
    return job_start(&c->job, "pb-cross-copies", cross_copies_run, c);
}

void cross_copies_stop(struct cross_copies *c)
{
    if (c != NULL) {
        job_stop(&c->job);
    }
}

void cross_copies_free(struct cross_copies *c)
{
    mem_free(c);
}

void cross_copies_wake(struct cross_copies *c)
{
    __atomic_store_n(&c->search_due, true, __ATOMIC_RELEASE);
    job_wake(&c->job);
}
