#include "storage/node/indexer/job_queue.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"

struct entry {
    struct hmap_node node;
    struct list in_ready; /* in the list of its rank */
    struct index_job job;
    uint64_t due_ms;       /* of JOB_CHANGED */
    uint64_t committed_ms; /* from then on snapshots show the last change that was told */
};

void job_queue_init(struct job_queue *a)
{
    *a = (struct job_queue){.asked = 0};
    pthread_mutex_init(&a->lock, NULL);
    hmap_init(&a->jobs);
    for (int i = 0; i < JOB_RANKS; i++) {
        list_init(&a->ranks[i]);
    }
}

void job_queue_fini(struct job_queue *a)
{
    struct hmap_iter it = hmap_iter_make(&a->jobs);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        mem_free(HMAP_ENTRY(n, struct entry, node));
    }
    hmap_fini(&a->jobs);
    pthread_mutex_destroy(&a->lock);
}

/* --- adding --- */

static uint64_t job_hash(const struct index_job *job)
{
    return job->account.v ^ ((uint64_t)job->shard.v << 48);
}

static struct entry *entry_find(const struct job_queue *a, const struct index_job *job)
{
    for (struct hmap_node *n = hmap_first(&a->jobs, job_hash(job)); n != NULL; n = hmap_next(n)) {
        struct entry *x = HMAP_ENTRY(n, struct entry, node);
        if (x->job.account.v == job->account.v && x->job.shard.v == job->shard.v) {
            return x;
        }
    }
    return NULL;
}

static void entry_rank(struct job_queue *a, struct entry *x, enum job_rank rank, uint64_t now_ms)
{
    x->job.rank = rank;
    x->due_ms = now_ms + JOB_QUEUE_SETTLE_MS;
    list_remove(&x->in_ready);
    list_push_back(&a->ranks[rank], &x->in_ready);
}

static void entry_merge(struct job_queue *a, struct entry *x, const struct index_job *job, uint64_t now_ms)
{
    struct index_job *to = &x->job;
    if (job->rank == JOB_CHANGED) {
        x->committed_ms = now_ms + JOB_QUEUE_COMMIT_MS;
    }
    if (job_is_urgent(job)) {
        to->goal = job_is_urgent(to) ? u64_min(to->goal, job->goal) : job->goal;
    }
    a->asked += job->asked && !to->asked;
    to->asked = to->asked || job->asked;
    to->erase = to->erase || job->erase;
    to->verify = to->verify || job->verify;
    if (to->from == 0 || (job->from != 0 && job->from < to->from)) {
        to->from = job->from;
    }
    if (job->rank < to->rank) {
        entry_rank(a, x, job->rank, now_ms);
    }
}

static enum err entry_new(struct job_queue *a, const struct index_job *job, uint64_t now_ms)
{
    struct entry *x = mem_zalloc(sizeof(*x));
    if (x == NULL || hmap_insert(&a->jobs, &x->node, job_hash(job)) != OK) {
        mem_free(x);
        return ERR_NOMEM;
    }
    x->job = (struct index_job){.shard = job->shard, .account = job->account, .rank = JOB_RANKS};
    list_init(&x->in_ready);
    entry_merge(a, x, job, now_ms);
    return OK;
}

enum err job_queue_add(struct job_queue *a, const struct index_job *job, uint64_t now_ms)
{
    enum err e = OK;
    pthread_mutex_lock(&a->lock);
    struct entry *x = entry_find(a, job);
    if (x != NULL) {
        entry_merge(a, x, job, now_ms);
    } else {
        e = entry_new(a, job, now_ms);
    }
    pthread_mutex_unlock(&a->lock);
    return e;
}

/* --- taking --- */

static struct entry *first_due(const struct job_queue *a, enum job_rank rank, uint64_t now_ms)
{
    if (list_empty(&a->ranks[rank])) {
        return NULL;
    }
    struct entry *x = LIST_ENTRY(a->ranks[rank].next, struct entry, in_ready);
    return rank != JOB_CHANGED || x->due_ms <= now_ms ? x : NULL;
}

static void entry_free(struct job_queue *a, struct entry *x)
{
    list_remove(&x->in_ready);
    hmap_remove(&a->jobs, &x->node);
    mem_free(x);
}

static void entry_take(struct job_queue *a, struct entry *x, uint64_t now_ms, struct index_job *out)
{
    *out = x->job;
    a->asked -= out->asked;
    a->taken_asked = out->asked;
    if (now_ms < x->committed_ms) {
        x->job = (struct index_job){.shard = out->shard, .account = out->account};
        entry_rank(a, x, JOB_CHANGED, now_ms);
        return;
    }
    entry_free(a, x);
}

static bool take_either(struct job_queue *a, enum job_rank first, enum job_rank second, uint64_t now_ms,
                        struct index_job *out)
{
    pthread_mutex_lock(&a->lock);
    struct entry *x = first_due(a, first, now_ms);
    if (x == NULL) {
        x = first_due(a, second, now_ms);
    }
    bool found = x != NULL;
    if (found) {
        entry_take(a, x, now_ms, out);
    }
    pthread_mutex_unlock(&a->lock);
    return found;
}

bool job_queue_take_urgent(struct job_queue *a, uint64_t now_ms, struct index_job *out)
{
    return take_either(a, JOB_SEARCHED, JOB_ASKED, now_ms, out);
}

bool job_queue_take_background(struct job_queue *a, uint64_t now_ms, struct index_job *out)
{
    bool found = a->backlog_is_next ? take_either(a, JOB_BACKLOG, JOB_CHANGED, now_ms, out)
                                    : take_either(a, JOB_CHANGED, JOB_BACKLOG, now_ms, out);
    if (found) {
        a->backlog_is_next = out->rank == JOB_CHANGED;
    }
    return found;
}

static enum err first_move(struct job_queue *a, struct job_queue *to, uint64_t now_ms)
{
    struct entry *x = LIST_ENTRY(a->ranks[JOB_CHANGED].next, struct entry, in_ready);
    struct index_job job = x->job;
    job.rank = JOB_BACKLOG;
    TRY(job_queue_add(to, &job, now_ms));
    if (now_ms + JOB_QUEUE_COMMIT_MS < x->committed_ms + JOB_QUEUE_RECENT_MS) {
        entry_rank(a, x, JOB_CHANGED, now_ms);
    } else {
        entry_free(a, x);
    }
    return OK;
}

/* The lock is released after each job, because the writer waits for it. */
enum err job_queue_move(struct job_queue *a, struct job_queue *to, uint64_t now_ms)
{
    for (size_t left = job_queue_count(a); left > 0; left--) {
        pthread_mutex_lock(&a->lock);
        enum err e = first_move(a, to, now_ms);
        pthread_mutex_unlock(&a->lock);
        TRY(e);
    }
    return OK;
}

void job_queue_done(struct job_queue *a)
{
    pthread_mutex_lock(&a->lock);
    a->taken_asked = false;
    pthread_mutex_unlock(&a->lock);
}

bool job_queue_asked(struct job_queue *a)
{
    pthread_mutex_lock(&a->lock);
    bool asked = a->asked > 0 || a->taken_asked;
    pthread_mutex_unlock(&a->lock);
    return asked;
}

size_t job_queue_count(struct job_queue *a)
{
    pthread_mutex_lock(&a->lock);
    size_t n = a->jobs.count;
    pthread_mutex_unlock(&a->lock);
    return n;
}
