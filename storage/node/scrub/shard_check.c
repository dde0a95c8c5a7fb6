#include "storage/node/scrub/shard_check.h"

#include <sys/resource.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/hex.h"
#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "replication/log/kv_checked_watch.h"
#include "replication/log/saved.h"
#include "storage/check/check.h"
#include "storage/node/scrub/frozen_view.h"
#include "storage/node/scrub/scrub_rate.h"

#define RATE_DEFAULT ((uint64_t)64 << 20)
#define RATE_MIN ((uint64_t)64 << 10)
#define SLICE_BYTES_MAX ((uint64_t)1 << 20) /* One read transaction covers at most this much, */
#define SLICE_US_MAX 50000                  /* ends after this time, */
#define SLICES_PER_S 8                      /* and covers at most this share of a second's bytes. */
#define OLD_ROWS_BYTES_MAX ((size_t)256 << 20)
#define EMAILS_MAX 500000 /* Their counts take about 100 MB. */
#define LISTED_MAX 100
#define LISTED_KEY_BYTES_MAX 128 /* Longer keys are cut, so that the list fits into a reply beside the damage. */
#define RETRY_MS 5
#define IDLE_MS 3600000
#define CHECK_NICE 10

struct listed_finding {
    const char *what;
    size_t key_n;
    uint8_t key[LISTED_KEY_BYTES_MAX];
};

struct check_report {
    struct shard_id shard;
    uint64_t started_ms; /* 0: there was no check. */
    uint64_t bytes_per_s;
    Pb__ShardCheck__State state;
    enum err err;
    uint64_t read_bytes;
    struct check_totals totals;
    uint64_t findings;
};

struct shard_check {
    const struct node_common *node;
    struct job job;
    bool is_cancelled; /* atomic */

    pthread_mutex_t lock;
    struct check_report report;
    struct listed_finding listed[LISTED_MAX];
};

/* One check, on the thread. */
struct replica_check {
    struct shard_check *owner;
    struct check_report report;
    uint8_t prefix[5];
    struct frozen_view *view;
    struct scrub_pace pace;
    uint64_t slice_bytes;
    uint64_t slice_began_us;
};

static bool report_is_running(const struct check_report *report)
{
    return report->started_ms != 0 && report->state == PB__SHARD_CHECK__STATE__RUNNING;
}

static void report_publish(const struct replica_check *r)
{
    pthread_mutex_lock(&r->owner->lock);
    r->owner->report = r->report;
    pthread_mutex_unlock(&r->owner->lock);
}

/* --- one check --- */

static bool replica_is_replaced(const struct replica_check *r)
{
    uint8_t prefix[5];
    struct volume *volume = r->owner->node->volume;
    return volume_state_prefix(volume, r->report.shard, prefix) != OK ||
           memcmp(prefix, r->prefix, sizeof(prefix)) != 0 || volume_applied(volume, r->report.shard) == 0;
}

/* Sets the reason, and returns ERR_SHUTDOWN, if the check cannot go on. */
static enum err check_may_continue(struct replica_check *r)
{
    if (replica_is_replaced(r)) {
        r->report.state = PB__SHARD_CHECK__STATE__REPLACED;
    } else if (frozen_view_met_damage(r->view)) {
        r->report.state = PB__SHARD_CHECK__STATE__DAMAGED;
    } else if (__atomic_load_n(&r->owner->is_cancelled, __ATOMIC_RELAXED) || job_stopping(&r->owner->job)) {
        r->report.state = PB__SHARD_CHECK__STATE__STOPPED;
    } else {
        return OK;
    }
    return ERR_SHUTDOWN;
}

/* Dead bodies wait until the check ends, unless the node needs their space. */
static enum err slice_try(struct replica_check *r, uint64_t rest_ms)
{
    struct volume_stats stats;
    volume_stats(r->owner->node->volume, &stats);
    kv_watch_hold_purge(r->owner->node->kv, !stats.logs_cut);
    if (rest_ms > 0) {
        job_wait(&r->owner->job, rest_ms);
    }
    TRY(check_may_continue(r));
    const enum err e = frozen_view_resume(r->view);
    if (e == ERR_LIMIT) {
        r->report.state = PB__SHARD_CHECK__STATE__OUTRUN;
    } else if (e == ERR_CORRUPT) { /* storage_check would take this error for a finding, and read on */
        r->report.state = PB__SHARD_CHECK__STATE__DAMAGED;
        return ERR_SHUTDOWN;
    }
    return e;
}

/* Rests without a read transaction, and then begins the next one. */
static enum err slice_next(struct replica_check *r)
{
    frozen_view_suspend(r->view);
    r->report.read_bytes += r->slice_bytes;
    report_publish(r);
    enum err e = slice_try(r, scrub_pace_rest_ms(&r->pace, r->slice_bytes, r->report.bytes_per_s, clock_perf_us()));
    while (e == ERR_LOCKED || e == ERR_OVERLOAD) {
        e = slice_try(r, RETRY_MS);
    }
    r->slice_bytes = 0;
    r->slice_began_us = clock_perf_us();
    return e;
}

static enum err on_check_pause(void *ctx, uint64_t bytes, const struct check_totals *so_far)
{
    struct replica_check *r = ctx;
    r->slice_bytes += bytes;
    if (r->slice_bytes < u64_min(r->report.bytes_per_s / SLICES_PER_S, SLICE_BYTES_MAX) &&
        clock_perf_us() - r->slice_began_us < SLICE_US_MAX) {
        return OK;
    }
    r->report.totals = *so_far;
    return slice_next(r);
}

/* A damaged row, or the deletion of the replica, also makes sound rows look wrong. */
static void on_check_finding(void *ctx, const struct check_finding *f)
{
    struct replica_check *r = ctx;
    char key[2 * LISTED_KEY_BYTES_MAX + 1] = {0};
    if (frozen_view_met_damage(r->view) || replica_is_replaced(r) || r->report.findings++ >= LISTED_MAX) {
        return;
    }
    struct listed_finding *listed = &r->owner->listed[r->report.findings - 1];
    listed->what = f->what;
    listed->key_n = size_min(f->key.n, sizeof(listed->key));
    memcpy(listed->key, f->key.p, listed->key_n);
    hex_encode(slice_make(listed->key, listed->key_n), key);
    log_error("check.finding", "the online check has found an inconsistency in a replica",
              LOG_U64("shard", r->report.shard.v), LOG_STR("what", f->what), LOG_STR("key", key));
}

static enum err replica_read(struct replica_check *r)
{
    struct check_config cfg = {.finding = on_check_finding,
                               .log_finding = on_check_finding,
                               .pause = on_check_pause,
                               .ctx = r,
                               .emails_max = EMAILS_MAX};
    struct saved_span log;
    TRY(slice_next(r));
    if (saved_span_get(frozen_view_txn(r->view), r->prefix, &log) == OK) { /* otherwise the check reports it */
        cfg.applied_index = log.last;
    }
    return storage_check(frozen_view_txn(r->view), r->prefix, &cfg, &r->report.totals);
}

static enum err replica_check_run(struct replica_check *r)
{
    const struct node_common *n = r->owner->node;
    TRY(volume_state_prefix(n->volume, r->report.shard, r->prefix));
    TRY(frozen_view_open(n->kv, get_be32(r->prefix), OLD_ROWS_BYTES_MAX, &r->view));
    const enum err e = replica_read(r);
    TRY(check_may_continue(r));
    return e;
}

static void check_conduct(struct shard_check *c, const struct check_report *order)
{
    struct replica_check r = {.owner = c, .report = *order};
    log_info("check.begun", "an online check of a replica has begun", LOG_U64("shard", order->shard.v),
             LOG_U64("bytes_per_s", order->bytes_per_s));
    r.report.err = replica_check_run(&r);
    frozen_view_close(r.view);
    r.report.read_bytes += r.slice_bytes;
    if (r.report.err == OK) {
        r.report.state =
            r.report.totals.half_restored ? PB__SHARD_CHECK__STATE__RESTORING : PB__SHARD_CHECK__STATE__DONE;
    } else if (report_is_running(&r.report)) {
        r.report.state = PB__SHARD_CHECK__STATE__FAILED;
    }
    log_info(
        "check.ended", "an online check of a replica has ended", LOG_U64("shard", order->shard.v),
        LOG_STR("state",
                protobuf_c_enum_descriptor_get_value(&pb__shard_check__state__descriptor, (int)r.report.state)->name),
        LOG_U64("findings", r.report.findings), LOG_U64("bytes", r.report.read_bytes));
    report_publish(&r);
}

static void check_thread_run(void *arg)
{
    struct shard_check *c = arg;
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(),
                      getpriority(PRIO_PROCESS, 0) + CHECK_NICE); /* this thread's alone */
    do {
        pthread_mutex_lock(&c->lock);
        const struct check_report order = c->report;
        pthread_mutex_unlock(&c->lock);
        if (report_is_running(&order)) {
            check_conduct(c, &order);
        }
    } while (job_sleep(&c->job, IDLE_MS) == OK);
}

/* --- orders --- */

enum err shard_check_begin(struct shard_check *c, struct shard_id shard, uint64_t bytes_per_s)
{
    if (volume_applied(c->node->volume, shard) == 0) {
        return ERR_NOTFOUND;
    }
    pthread_mutex_lock(&c->lock);
    if (!report_is_running(&c->report)) {
        c->report =
            (struct check_report){.shard = shard,
                                  .started_ms = u64_max(clock_wall_ms(c->node->clock), c->report.started_ms + 1),
                                  .bytes_per_s = bytes_per_s != 0 ? u64_max(bytes_per_s, RATE_MIN) : RATE_DEFAULT};
        __atomic_store_n(&c->is_cancelled, false, __ATOMIC_RELAXED);
        job_wake(&c->job);
    }
    const bool is_other = c->report.shard.v != shard.v;
    pthread_mutex_unlock(&c->lock);
    if (is_other) {
        return ERR_LOCKED;
    }
    return OK;
}

void shard_check_cancel(struct shard_check *c, struct shard_id shard)
{
    pthread_mutex_lock(&c->lock);
    if (c->report.shard.v == shard.v) {
        __atomic_store_n(&c->is_cancelled, true, __ATOMIC_RELAXED);
    }
    pthread_mutex_unlock(&c->lock);
}

/* The thread writes `listed` only while a check is running. */
static enum err listed_fill(const struct shard_check *c, struct arena *arena, Pb__ShardCheck *out)
{
    out->listed = arena_calloc(arena, LISTED_MAX, sizeof(Pb__ShardCheckFinding *));
    TRY_ALLOC(out->listed);
    while (!report_is_running(&c->report) && out->n_listed < u64_min(c->report.findings, LISTED_MAX)) {
        const struct listed_finding *from = &c->listed[out->n_listed];
        Pb__ShardCheckFinding *f = arena_alloc(arena, sizeof(*f) + from->key_n);
        TRY_ALLOC(f);
        pb__shard_check_finding__init(f);
        f->what = arena_slice_str(arena, slice_str(from->what));
        TRY_ALLOC(f->what);
        f->key = (ProtobufCBinaryData){from->key_n, memcpy(f + 1, from->key, from->key_n)};
        out->listed[out->n_listed++] = f;
    }
    return OK;
}

/* With the lock held. */
static enum err report_fill(const struct shard_check *c, struct arena *arena, Pb__ShardCheck **out)
{
    const struct check_report *report = &c->report;
    Pb__ShardCheck *check = arena_alloc(arena, sizeof(*check));
    TRY_ALLOC(check);
    pb__shard_check__init(check);
    check->shard = report->shard.v;
    check->state = report->state;
    check->error = arena_slice_str(arena, slice_str(report->err != OK ? err_text(report->err) : ""));
    TRY_ALLOC(check->error);
    check->started_ms = report->started_ms;
    check->step = arena_slice_str(arena, slice_str(check_step_name(report->totals.step)));
    TRY_ALLOC(check->step);
    check->read_bytes = report->read_bytes;
    check->replica_bytes = volume_replica_bytes(c->node->volume, report->shard);
    check->accounts = report->totals.accounts;
    check->mailboxes = report->totals.mailboxes;
    check->messages = report->totals.messages;
    check->body_bytes = report->totals.body_bytes;
    check->findings = report->findings;
    TRY(listed_fill(c, arena, check));
    *out = check;
    return OK;
}

enum err shard_check_status(struct shard_check *c, struct arena *arena, Pb__ShardCheck **out)
{
    enum err e = OK;
    pthread_mutex_lock(&c->lock);
    if (c->report.started_ms != 0) {
        e = report_fill(c, arena, out);
    }
    pthread_mutex_unlock(&c->lock);
    return e;
}

/* --- life --- */

enum err shard_check_new(const struct node_common *n, struct shard_check **out)
{
    struct shard_check *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    c->node = n;
    pthread_mutex_init(&c->lock, NULL);
    *out = c;
    return OK;
}

enum err shard_check_start(struct shard_check *c)
{
    return job_start(&c->job, "pb-check", check_thread_run, c);
}

void shard_check_stop(struct shard_check *c)
{
    if (c != NULL) {
        job_stop(&c->job);
    }
}

void shard_check_free(struct shard_check *c)
{
    if (c != NULL) {
        pthread_mutex_destroy(&c->lock);
        mem_free(c);
    }
}
