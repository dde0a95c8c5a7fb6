#include "storage/backup/increment/log_ranges.h"

#include <pthread.h>
#include <stdlib.h>

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/take/backup_upload_job.h"

#define JOB_RANGES_MAX 1000                /* Their files must fit into one reply. */
#define JOB_BYTES_MAX ((uint64_t)64 << 20) /* A node with more than this runs several jobs at once. */
#define THREADS_PER_NODE 3
#define THREADS_MAX 256

struct log_range_order {
    Pb__LogRange range;
    uint64_t bytes; /* Of its entries. */
    uint64_t node;
};

/* Consecutive orders of one node. */
struct ranges_job {
    size_t first;
    size_t n;
    size_t rank; /* Among the jobs of its node. */
};

struct ranges_storing {
    struct backup_set *set;
    const char *dir;
    struct log_range_order *orders;
    struct ranges_job *jobs;
    size_t n_jobs;
    uint32_t n_nodes;
    pthread_mutex_t lock; /* For `out`. */
    struct transfer_done *out;
};

enum err log_ranges_add(struct buf *orders, const struct backup_entry *before, uint64_t last, uint64_t wall_ms,
                        uint64_t bytes)
{
    struct log_range_order order = {.range = PB__LOG_RANGE__INIT, .bytes = bytes};
    order.range.shard = before->shard.v;
    order.range.first = before->index + 1;
    order.range.term_before = before->term;
    order.range.last = last;
    order.range.wall_ms = wall_ms;
    return buf_append(orders, &order, sizeof(order));
}

static int order_compare(const void *a, const void *b)
{
    const struct log_range_order *x = a;
    const struct log_range_order *y = b;
    if (x->node != y->node) {
        return (x->node > y->node) - (x->node < y->node);
    }
    return (x->range.shard > y->range.shard) - (x->range.shard < y->range.shard);
}

static int ranges_job_compare(const void *a, const void *b)
{
    const struct ranges_job *x = a;
    const struct ranges_job *y = b;
    if (x->rank != y->rank) {
        return (x->rank > y->rank) - (x->rank < y->rank);
    }
    return (x->first > y->first) - (x->first < y->first);
}

/* Every node's first job comes before any node's second one. */
static void ranges_jobs_plan(struct ranges_storing *x, size_t n)
{
    uint64_t bytes = 0;
    size_t rank = 0;
    qsort(x->orders, n, sizeof(*x->orders), order_compare);
    for (size_t i = 0; i < n; i++) {
        const bool is_new_node = i == 0 || x->orders[i].node != x->orders[i - 1].node;
        if (is_new_node || bytes >= JOB_BYTES_MAX || x->jobs[x->n_jobs - 1].n == JOB_RANGES_MAX) {
            rank++;
            if (is_new_node) {
                rank = 0;
            }
            x->jobs[x->n_jobs++] = (struct ranges_job){.first = i, .rank = rank};
            x->n_nodes += is_new_node;
            bytes = 0;
        }
        x->jobs[x->n_jobs - 1].n++;
        bytes += x->orders[i].bytes;
    }
    qsort(x->jobs, x->n_jobs, sizeof(*x->jobs), ranges_job_compare);
}

static enum err done_add(struct transfer_done *io, const struct transfer_done *more)
{
    for (size_t i = 0; i < more->files.n; i++) {
        TRY(backup_set_add(&io->files, &more->files.files[i]));
    }
    for (size_t i = 0; i < transfer_gap_count(more); i++) {
        TRY(transfer_gap_add(io, transfer_gap_at(more, i)->shard, (enum err)transfer_gap_at(more, i)->status));
    }
    return OK;
}

static enum err ranges_job_run(const struct backup_connection *l, size_t i, void *user, struct buf *why)
{
    struct ranges_storing *x = user;
    const struct ranges_job *job = &x->jobs[i];
    Pb__LogRange *ranges[JOB_RANGES_MAX];
    SCOPED(transfer_fini) struct transfer t = {.like = NULL};
    transfer_init(&t, PB__TRANSFER_JOB__KIND__LOGS, x->set, x->dir);
    for (size_t k = 0; k < job->n; k++) {
        ranges[k] = &x->orders[job->first + k].range;
    }
    t.job.ranges = ranges;
    t.job.n_ranges = job->n;
    t.job.is_impatient = true;
    t.node = x->orders[job->first].node;
    TRY(transfer_dispatch(l, &t, backup_upload_job_run, x->set, why));
    pthread_mutex_lock(&x->lock);
    const enum err e = done_add(x->out, &t.done);
    pthread_mutex_unlock(&x->lock);
    return e;
}

enum err log_ranges_store(const struct backup_connection *l, struct backup_set *set, const char *dir,
                          struct buf *orders, struct transfer_done *out, struct buf *why)
{
    const size_t n = orders->len / sizeof(struct log_range_order);
    struct ranges_storing x = {.set = set, .dir = dir, .lock = PTHREAD_MUTEX_INITIALIZER, .out = out};
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if (n == 0) {
        return OK;
    }
    uint64_t *leaders = arena_calloc(&arena, set->shards + 1, sizeof(*leaders));
    TRY_ALLOC(leaders);
    x.jobs = arena_calloc(&arena, n, sizeof(*x.jobs));
    TRY_ALLOC(x.jobs);
    x.orders = (struct log_range_order *)(void *)orders->base;
    backup_leaders_get(l, set->shards, leaders);
    for (size_t i = 0; i < n; i++) {
        x.orders[i].node = leaders[x.orders[i].range.shard];
    }
    ranges_jobs_plan(&x, n);
    return backup_tasks_run(l, u32_min(x.n_nodes * THREADS_PER_NODE, THREADS_MAX), x.n_jobs, ranges_job_run, &x, why);
}
