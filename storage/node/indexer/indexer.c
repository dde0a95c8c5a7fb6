#include "storage/node/indexer/indexer.h"

#include "proto/base/job.h"
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "storage/kv/kv_cache.h"
#include "storage/node/indexer/index_file.h"
#include "storage/node/indexer/index_job.h"

#define TICK_MS 1000
#define URGENT_STEP_MS 250
/* Half of the volume's reserve, but at most this much, must be free on the disk, for the WAL. The rest may be free
 * pages of the store, whose file grows into the reserve when mail is deleted on a full disk. */
#define DISK_RESERVE_BYTES_MAX ((uint64_t)256 << 20)

_Static_assert(TEXT_DELETES_MAX <= KV_CACHE_DELETES_MAX, "a transaction's cost must not grow with the file");

METRIC_GAUGE(metric_growing, "pillarbox_index_on", "1 while this node keeps its full-text index up to date.");
METRIC_GAUGE(metric_file, "pillarbox_index_file_bytes", "Size of the full-text index file.");
METRIC_GAUGE(metric_jobs, "pillarbox_index_jobs", "Number of accounts and shards waiting for the full-text indexer.");
METRIC_HISTOGRAM(metric_step, "pillarbox_index_step_seconds",
                 "Duration of the steps of the full-text indexer. The per-second rate of the histogram's sum is the "
                 "fraction of time that the indexer is busy.");
METRIC_COUNTER(metric_uncovered, "pillarbox_index_uncovered_total",
               "Number of messages that searches looked up in the full-text index but that were not indexed.");
METRIC_COUNTER(metric_excluded, "pillarbox_index_excluded_total",
               "Number of times that the full-text index let a search skip reading a message's text.");

struct indexer {
    struct index_host host;
    struct job_queue job_queue;
    struct job_queue next_sweep; /* The accounts that have lost mail, and the jobs that have failed. */
    bool sweep_all;              /* Atomic. next_sweep is incomplete, so the next sweep walks all shards. */
    struct index_file file;
    struct job job;

    /* Under the lock. */
    pthread_mutex_t lock;
    bool retry; /* an operator has asked: earlier failures are forgotten, and the state is not known yet */
    Pb__IndexState state;
    enum err outcome; /* as in node_index_info */

    /* This thread. */
    struct throttle throttle;
    uint64_t open_ms;    /* the file is not opened before then */
    uint64_t room_ms;    /* it does not grow before then */
    uint64_t lost_bytes; /* of a file that was deleted for room: a new one waits until twice as many are free */
    bool room;
    bool sweeping;
    bool failed; /* the last attempt to open the file */
    uint8_t prefixes[][STORE_PREFIX_BYTES];
};

static uint64_t indexer_mono_ms(const struct indexer *x)
{
    return clock_mono_ms(x->host.clock);
}

static void outcome_set(struct indexer *x, enum err outcome)
{
    pthread_mutex_lock(&x->lock);
    x->outcome = outcome;
    pthread_mutex_unlock(&x->lock);
}

/* A job that finds no memory is made up for by the daily sweep. */
static void job_add(struct indexer *x, const struct index_job *job)
{
    if (job_queue_add(&x->job_queue, job, indexer_mono_ms(x)) != OK) {
        __atomic_store_n(&x->sweep_all, true, __ATOMIC_RELAXED);
    }
}

/* The next sweep checks the account from this email on. For account 0, it checks the shard from this account on. */
static void sweep_add(struct indexer *x, struct shard_id shard, struct account_id account, uint64_t from)
{
    const struct index_job job = {.shard = shard, .account = account, .rank = JOB_CHANGED, .erase = true, .from = from};
    if (job_queue_add(&x->next_sweep, &job, indexer_mono_ms(x)) != OK) {
        __atomic_store_n(&x->sweep_all, true, __ATOMIC_RELAXED);
    }
}

/* A walk of each shard, and the job for replicas that have left. */
static enum err walks_add(struct indexer *x, struct index_job walk)
{
    walk.from = 1;
    for (walk.shard.v = 0; walk.shard.v < index_host_shards(&x->host); walk.shard.v++) {
        TRY(job_queue_add(&x->job_queue, &walk, indexer_mono_ms(x)));
    }
    return OK;
}

static void backlog_walks_add(struct indexer *x, struct index_job walk)
{
    walk.rank = JOB_BACKLOG;
    if (walks_add(x, walk) != OK) {
        __atomic_store_n(&x->sweep_all, true, __ATOMIC_RELAXED);
    }
}

/* --- the file, and room for it --- */

static bool segment_fits(const struct indexer *x, const struct index_facts *facts)
{
    struct kv_stat file = {.file_bytes = 0};
    if (x->file.kv != NULL) {
        kv_stat(x->file.kv, &file);
    }
    const uint64_t needed = u64_minus(INDEXER_SEGMENT_BYTES, file.file_bytes - file.used_bytes);
    return u64_minus(facts->disk_free_bytes, u64_min(x->host.reserve_bytes / 2, DISK_RESERVE_BYTES_MAX)) >= needed;
}

/* The index's share of the disk (index_share.h) is not subtracted: mail is refused before that share is deleted. */
static void room_check(struct indexer *x, const struct index_facts *facts, uint64_t now)
{
    const uint64_t disk_bytes = u64_min(facts->disk_free_bytes, INT64_MAX); /* It is UINT64_MAX if it is unknown. */
    const uint64_t spare = u64_minus(disk_bytes + facts->store_free_bytes, x->host.reserve_bytes);
    if (spare < INDEXER_MARGIN_BYTES / 2) {
        x->lost_bytes = u64_max(x->lost_bytes, index_file_bytes(&x->file));
        index_file_delete(&x->file, "its disk space is needed for mail");
    }
    bool enough =
        spare >= INDEXER_MARGIN_BYTES + 2 * x->lost_bytes && !facts->above_watermark && segment_fits(x, facts);
    if (x->room && !enough) {
        x->room_ms = now + INDEXER_NO_ROOM_MS;
    }
    bool room = enough && now >= x->room_ms;
    if (room && !x->room) {
        x->lost_bytes = 0;
        backlog_walks_add(x, (struct index_job){.erase = false});
    }
    x->room = room;
}

static void indexer_file_open(struct indexer *x, uint64_t now)
{
    SCOPED_BUF(why, 2048);
    x->open_ms = now + INDEXER_RETRY_MS;
    enum err e = index_file_open(&x->file, &x->job.stopping, &why);
    if (e == OK) {
        backlog_walks_add(x, (struct index_job){.erase = false});
    } else if (e != ERR_SHUTDOWN && !x->failed) {
        log_warn("index.failed", "the full-text index cannot be created; searches scan the messages instead",
                 LOG_SLICE("reason", buf_slice(&why)), LOG_ERR(e));
    }
    x->failed = e != OK;
}

static void file_check(struct indexer *x, const struct index_facts *facts, uint64_t now)
{
    const char *broken = x->file.kv == NULL ? NULL : kv_cache_broken(x->file.kv);
    if (broken != NULL) {
        index_file_delete(&x->file, broken);
    }
    room_check(x, facts, now);
    if (x->file.kv == NULL && now >= x->open_ms && (x->room || index_file_bytes(&x->file) > 0)) {
        indexer_file_open(x, now);
    }
}

static Pb__IndexState state_now(const struct indexer *x)
{
    if (!x->room) {
        return PB__INDEX_STATE__INDEX_NO_ROOM;
    }
    if (x->file.kv != NULL) {
        return PB__INDEX_STATE__INDEX_ON;
    }
    return x->failed ? PB__INDEX_STATE__INDEX_FAILED : PB__INDEX_STATE__INDEX_OPENING;
}

static void state_enter(struct indexer *x, bool retried)
{
    Pb__IndexState state = state_now(x);
    if (state == PB__INDEX_STATE__INDEX_NO_ROOM && x->state != state) {
        log_warn("index.no_room",
                 "the full-text index has no space to grow; searches scan the messages that are not indexed");
    }
    metric_set(&metric_growing, state == PB__INDEX_STATE__INDEX_ON);
    metric_set(&metric_file, (int64_t)index_file_bytes(&x->file));
    metric_set(&metric_jobs, (int64_t)job_queue_count(&x->job_queue));
    pthread_mutex_lock(&x->lock);
    x->state = state;
    x->retry = x->retry && !retried;
    pthread_mutex_unlock(&x->lock);
}

/* --- work that no entry announces --- */

static void replicas_check(struct indexer *x)
{
    for (struct shard_id shard = {1}; shard.v < index_host_shards(&x->host); shard.v++) {
        uint8_t prefix[STORE_PREFIX_BYTES] = {0};
        (void)x->host.prefix(x->host.ctx, shard, prefix); /* no row has the prefix of zeros */
        if (memcmp(prefix, x->prefixes[shard.v], sizeof(prefix)) != 0) {
            memcpy(x->prefixes[shard.v], prefix, sizeof(prefix));
            job_add(x, &(struct index_job){.rank = JOB_BACKLOG});
            job_add(x, &(struct index_job){.shard = shard, .rank = JOB_BACKLOG, .from = 1});
        }
    }
}

static void sweep_check(struct indexer *x)
{
    uint64_t wall_ms = clock_wall_ms(x->host.clock);
    if (wall_ms - x->file.swept_ms < INDEXER_SWEEP_MS) { /* A sweep is also due after the clock was set back. */
        return;
    }
    x->file.swept_ms = wall_ms;
    x->sweeping = true;
    const bool moved = job_queue_move(&x->next_sweep, &x->job_queue, indexer_mono_ms(x)) == OK;
    if (__atomic_exchange_n(&x->sweep_all, false, __ATOMIC_RELAXED) || !moved) {
        backlog_walks_add(x, (struct index_job){.erase = true});
    }
}

/* A sweep is noted in the file only at its end, so that the next start repeats one that was cut short. */
static void sweep_end(struct indexer *x)
{
    if (x->sweeping) {
        (void)!index_file_save(&x->file);
    }
    x->sweeping = false;
}

/* --- a round: steps over one snapshot, until one has something to write --- */

/* Nobody tries a failed job again before the account changes or is searched, or the daily sweep comes. */
static void job_end(struct indexer *x, struct index_job *job, enum err e, bool more)
{
    bool broken = e != OK && kv_cache_broken(x->file.kv) != NULL;
    if (e != OK && !broken) {
        log_warn("index.skipped", "some messages could not be indexed; searches scan them instead",
                 LOG_U64("shard", job->shard.v), LOG_U64("account", job->account.v), LOG_ERR(e));
        sweep_add(x, job->shard, job->account, 1);
        if (job->asked) {
            outcome_set(x, ERR_NONEMPTY);
        }
    }
    if (broken && job->asked) { /* the operator still waits, now for a new index */
        job_add(x, &(struct index_job){
                       .shard = job->shard, .account = job->account, .rank = JOB_ASKED, .asked = true, .from = 1});
    }
    if (e == OK && more) {
        job->rank = job->rank == JOB_CHANGED ? JOB_BACKLOG : job->rank;
        job_add(x, job);
    }
    job_queue_done(&x->job_queue);
}

/* *io_job is the first job, and then the one whose write is left. */
static void round_read(struct indexer *x, struct index_round *r, struct index_job *io_job, struct index_write *out)
{
    bool alone = job_is_urgent(io_job); /* who waits has seen mail that an older snapshot may lack */
    do {
        bool more = false;
        enum err e = index_job_step(r, io_job, out, &more);
        if (e == OK && out->what != INDEX_WRITE_NOTHING) {
            return;
        }
        job_end(x, io_job, e, more);
    } while (!alone && indexer_mono_ms(x) < r->end_ms && job_queue_take_background(&x->job_queue, r->begun_ms, io_job));
}

static void round_write(struct indexer *x, struct index_job *job, struct index_write *w)
{
    bool grows = w->what == INDEX_WRITE_CHANGE && x->room;
    enum err e = index_job_write(x->file.kv, job, w);
    if (e != ERR_FULL) {
        job_end(x, job, e, true);
        return;
    }
    x->room_ms = indexer_mono_ms(x) + INDEXER_NO_ROOM_MS;
    x->room = false;
    if (!grows) {
        index_file_delete(&x->file, "the index is too full to delete entries from it");
    }
    state_enter(x, false);
    job->from = 1; /* a check may have wanted to erase */
    job_end(x, job, OK, true);
}

static void round_run(struct indexer *x, struct index_job *job, uint64_t now)
{
    bool urgent = job_is_urgent(job);
    struct index_write w = {.what = INDEX_WRITE_NOTHING};
    struct index_round r = {.host = &x->host,
                            .job_queue = &x->job_queue,
                            .index = x->file.kv,
                            .prefixes = (const uint8_t(*)[STORE_PREFIX_BYTES])x->prefixes,
                            .begun_ms = now,
                            .end_ms = now + (urgent ? URGENT_STEP_MS : throttle_step_ms(&x->throttle, now)),
                            .room = x->room};
    enum err e = kv_begin(x->host.volume, false, &r.snapshot);
    if (e != OK) {
        job_end(x, job, e, false);
        return;
    }
    round_read(x, &r, job, &w);
    kv_abort(r.snapshot);
    if (w.what != INDEX_WRITE_NOTHING) {
        round_write(x, job, &w);
    }
    uint64_t end = indexer_mono_ms(x);
    metric_observe_us(&metric_step, (end - now) * 1000);
    if (!urgent) {
        throttle_worked(&x->throttle, end - now, end);
    }
}

/* --- the thread --- */

static bool retry_check(struct indexer *x)
{
    pthread_mutex_lock(&x->lock);
    bool retry = x->retry;
    pthread_mutex_unlock(&x->lock);
    if (retry) {
        x->open_ms = 0;
        x->room_ms = 0;
        x->lost_bytes = 0;
    }
    return retry;
}

static bool job_take(struct indexer *x, uint64_t now, struct index_job *out)
{
    if (job_queue_take_urgent(&x->job_queue, now, out)) {
        return true;
    }
    if (throttle_rests(&x->throttle, now)) {
        return false;
    }
    if (job_queue_take_background(&x->job_queue, now, out)) {
        return true;
    }
    sweep_end(x);
    return false;
}

uint64_t indexer_turn(struct indexer *x)
{
    struct index_facts facts;
    struct index_job job;
    bool retried = retry_check(x);
    x->host.facts(x->host.ctx, &facts);
    throttle_update(&x->throttle, facts.load, indexer_mono_ms(x));
    file_check(x, &facts, indexer_mono_ms(x));
    state_enter(x, retried);
    if (x->file.kv == NULL) {
        return TICK_MS;
    }
    replicas_check(x);
    sweep_check(x);
    uint64_t now = indexer_mono_ms(x);
    if (!job_take(x, now, &job)) {
        return TICK_MS;
    }
    round_run(x, &job, now);
    return 0;
}

static void indexer_wake(struct indexer *x, bool retry)
{
    pthread_mutex_lock(&x->lock);
    x->retry = x->retry || retry;
    pthread_mutex_unlock(&x->lock);
    job_wake(&x->job);
}

/* The watchdog does not watch it (liveness.h), since the node works without it. */
static void indexer_run(void *arg)
{
    struct indexer *x = arg;
    if (!x->host.enabled) {
        index_file_delete(&x->file, "storage.text_index is false");
        return;
    }
    while (job_sleep(&x->job, indexer_turn(x)) == OK) {
    }
}

enum err indexer_new(const struct index_host *host, struct indexer **out)
{
    struct indexer *x = mem_sparse(1, sizeof(*x) + (SHARDS_MAX + 1) * sizeof(x->prefixes[0]));
    TRY_ALLOC(x);
    x->host = *host;
    x->state = host->enabled ? PB__INDEX_STATE__INDEX_OPENING : PB__INDEX_STATE__INDEX_OFF;
    x->outcome = ERR_STALE;
    x->sweep_all = true; /* The deletions before this start are not known. */
    job_queue_init(&x->job_queue);
    job_queue_init(&x->next_sweep);
    index_file_init(&x->file, &x->host);
    pthread_mutex_init(&x->lock, NULL);
    metric_register(&metric_growing);
    metric_register(&metric_uncovered);
    metric_register(&metric_excluded);
    *out = x;
    return OK;
}

enum err indexer_start(struct indexer *x)
{
    return job_start(&x->job, "pb-indexer", indexer_run, x);
}

void indexer_stop(struct indexer *x)
{
    if (x != NULL) {
        job_stop(&x->job);
    }
}

void indexer_free(struct indexer *x)
{
    if (x == NULL) {
        return;
    }
    index_file_fini(&x->file);
    job_queue_fini(&x->job_queue);
    job_queue_fini(&x->next_sweep);
    pthread_mutex_destroy(&x->lock);
    mem_sparse_free(x);
}

/* --- other threads --- */

static bool is_shard(const struct indexer *x, struct shard_id shard)
{
    return x->host.enabled && shard.v != 0 && shard.v < index_host_shards(&x->host);
}

static bool is_account(const struct indexer *x, struct shard_id shard, struct account_id account)
{
    return is_shard(x, shard) && account.v != 0;
}

void indexer_account_changed(struct indexer *x, struct shard_id shard, struct account_id account,
                             uint64_t deleted_email)
{
    if (deleted_email != 0 && is_shard(x, shard)) {
        sweep_add(x, shard, account, deleted_email);
    } else if (is_account(x, shard, account)) {
        job_add(x, &(struct index_job){.shard = shard, .account = account, .rank = JOB_CHANGED});
    }
}

void indexer_use_begin(struct indexer *x, struct text_use *out)
{
    *out = (struct text_use){.index = index_file_borrow(&x->file)};
}

void indexer_use_end(struct indexer *x, struct shard_id shard, struct account_id account, const struct text_use *use)
{
    if (use->index != NULL) {
        index_file_return(&x->file);
    }
    metric_add(&metric_uncovered, (int64_t)use->uncovered);
    metric_add(&metric_excluded, (int64_t)use->excluded);
    if (is_account(x, shard, account) && (use->unsound || use->uncovered >= TEXT_BATCH_EMAILS_MIN)) {
        job_add(x, &(struct index_job){.shard = shard,
                                       .account = account,
                                       .rank = JOB_SEARCHED,
                                       .verify = use->unsound,
                                       .from = use->unsound});
        indexer_wake(x, false);
    }
}

enum err indexer_build(struct indexer *x, struct shard_id shard, struct account_id account)
{
    struct index_job job = {
        .shard = shard, .account = account, .rank = JOB_ASKED, .asked = true, .erase = true, .verify = true, .from = 1};
    if (!job_queue_asked(&x->job_queue)) { /* otherwise another operator still waits for the outcome */
        outcome_set(x, OK);
    }
    if (is_account(x, shard, account)) {
        TRY(job_queue_add(&x->job_queue, &job, indexer_mono_ms(x)));
    } else if (x->host.enabled && account.v == 0) {
        TRY(walks_add(x, job));
    }
    indexer_wake(x, x->host.enabled);
    return OK;
}

void indexer_info(struct indexer *x, struct node_index_info *out)
{
    out->building = job_queue_asked(&x->job_queue);
    pthread_mutex_lock(&x->lock);
    out->state = x->retry ? PB__INDEX_STATE__INDEX_OPENING : x->state;
    out->building = out->building || x->retry;
    out->outcome = x->outcome;
    pthread_mutex_unlock(&x->lock);
}
