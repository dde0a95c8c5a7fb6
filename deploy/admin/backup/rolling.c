#include "deploy/admin/backup/rolling.h"

#include "deploy/admin/backup/backup_client.h"
#include "deploy/admin/backup/backup_write.h"
#include "deploy/admin/backup/log_pin.h"
#include "deploy/admin/backup/side_thread.h"
#include "deploy/admin/backup/transfer_client.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/encrypted/encrypted.h"

#define LAG_WAIT_MS 300000
#define LAG_PAUSE_MS 5000
#define TICKER_PAUSE_MS_MIN 1000 /* The other threads get the lock in this time, however long increments take. */
#define ROLLING_ROUNDS_MAX 10000

/* What the last manifest says. */
struct rolling_state {
    struct increment_lag lag;
    struct manifest_head manifest;
    bool is_lagging;
    bool is_complete;
    uint64_t began_ms; /* Of the last increment, by the monotonic clock. */
};

struct rolling {
    struct backup asked; /* The settings of each increment. */
    struct bases *bases; /* NULL unless the run copies bases beside its increments. */
    struct side_thread ticker;
    struct side_thread merger;
    struct log_pin *pin;
    struct backup_client copier;
    struct backup_set like; /* The cluster and the objects, for the copier. */
    bool has_side_threads;
    bool has_verified;
    uint64_t lag_until_ms;

    pthread_mutex_t lock; /* Is held while a manifest is made, and protects the rest. */
    struct backup *result;
    struct rolling_state state;
};

static void rolling_fini(struct rolling *r)
{
    side_thread_close(&r->merger);
    side_thread_close(&r->ticker);
    log_pin_close(&r->pin);
    backup_client_close(&r->copier);
    bases_free(&r->bases);
}

static struct rolling_state state_get(struct rolling *r)
{
    pthread_mutex_lock(&r->lock);
    const struct rolling_state state = r->state;
    pthread_mutex_unlock(&r->lock);
    return state;
}

/* --- manifests --- */

static enum err locked_write(struct rolling *r, struct place *place, struct backup_write w, struct buf *why)
{
    SCOPED(backup_set_fini) struct backup_set set = {0};
    struct backup b = r->asked;
    struct backup *result = r->result;
    b.verb = place->verb;
    b.place = place;
    b.set = &set;
    if (result->has_committed) {
        b.branch = (struct backup_branch){.id = 0};
        b.predecessor = 0;
    }
    if (w.merge == NULL) {
        r->state.began_ms = clock_mono_ms(clock_system());
    }
    TRY(backup_write(&b, &w, why));
    r->state.lag = w.merge == NULL ? w.lag : r->state.lag;
    r->state.manifest = w.manifest;
    r->state.is_lagging = set.lagging.n > 0 && backup_is_of_all_shards(&b);
    r->state.is_complete = backup_set_is_complete(&set);
    result->has_committed = true;
    result->incremental = result->incremental && b.incremental;
    backup_taken_add(&result->taken, &b.taken);
    backup_set_fini(result->set);
    *result->set = set;
    result->set->objects.keys = &result->place->keys;
    backup_set_init(&set);
    if (b.committed != NULL && (place != result->place || r->state.is_lagging || !r->state.is_complete)) {
        b.committed(b.ctx, place, result->set);
    }
    return OK;
}

static enum err manifest_make(struct rolling *r, struct place *place, struct backup_write w, struct buf *why)
{
    pthread_mutex_lock(&r->lock);
    const enum err e = locked_write(r, place, w, why);
    pthread_mutex_unlock(&r->lock);
    job_wake(&r->merger.job);
    return e;
}

static enum err increment_make(struct rolling *r, struct place *place, struct buf *why)
{
    return manifest_make(r, place, (struct backup_write){.bases = r->bases}, why);
}

static enum err due_merge_make(struct rolling *r, struct place *place, struct buf *why)
{
    const struct rolling_state state = state_get(r);
    struct backup_objects objects = place_objects(place, r->asked.chain);
    SCOPED(backup_client_close) struct backup_client client = {.shared = NULL};
    SCOPED(log_merge_fini) struct log_merge merge = {.level = 0};
    if (!log_merge_is_due(&state.manifest)) {
        return OK;
    }
    objects.reads_back = r->asked.verify;
    backup_objects_run_draw(&objects, clock_wall_ms(clock_system()), rng_system());
    TRY(transfer_client_open(&client, place->verb, r->asked.bytes_per_s));
    backup_client_impatient_set(&client, true);
    TRY(log_merge_prepare(&client.connection, &objects, &state.manifest.name, &merge, why));
    return manifest_make(r, place, (struct backup_write){.merge = &merge}, why);
}

/* --- the other threads --- */

static void side_failure_tell(struct verb *v, const char *what, enum err e, struct buf *why)
{
    if (e != OK) {
        verb_warn(v, "%s has failed (%s): %.*s", what, err_text(e), (int)why->len, (const char *)buf_slice(why).p);
    }
    buf_reset(why);
}

static uint64_t next_increment_in_ms(struct rolling *r)
{
    return u64_minus(state_get(r).began_ms + BACKUP_INCREMENT_EVERY_MS, clock_mono_ms(clock_system()));
}

static void ticker_run(void *arg)
{
    struct rolling *r = arg;
    struct side_thread *t = &r->ticker;
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    while (job_sleep(&t->job, u64_max(next_increment_in_ms(r), TICKER_PAUSE_MS_MIN)) == OK) {
        arena_reset(&t->verb.arena);
        if (next_increment_in_ms(r) == 0) {
            side_failure_tell(&t->verb, "an incremental backup that ran during the full backup",
                              increment_make(r, &t->place, &why), &why);
        }
    }
}

/* After a failure, only the end of the run tries again. */
static void merger_run(void *arg)
{
    struct rolling *r = arg;
    struct side_thread *t = &r->merger;
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    for (enum err e = OK; e == OK && job_sleep(&t->job, BACKUP_INCREMENT_EVERY_MS) == OK;) {
        arena_reset(&t->verb.arena);
        e = due_merge_make(r, &t->place, &why);
        side_failure_tell(&t->verb, "merging small log files", e, &why);
    }
}

static enum err side_threads_start(struct rolling *r)
{
    if (r->has_side_threads) {
        return OK;
    }
    r->has_side_threads = true;
    TRY(side_thread_start(&r->merger, r->asked.place, "pb-merger", merger_run, r));
    return side_thread_start(&r->ticker, r->asked.place, "pb-overlap", ticker_run, r);
}

/* --- bases --- */

/* The logs are pinned because the increment after a base needs them from that base on. */
static enum err copier_open(struct rolling *r, struct buf *why)
{
    struct backup *b = &r->asked;
    if (r->pin != NULL) {
        return OK;
    }
    pthread_mutex_lock(&r->lock);
    const struct backup_set *set = r->result->set;
    r->like = (struct backup_set){.cluster = set->cluster, .shards = set->shards, .objects = set->objects};
    pthread_mutex_unlock(&r->lock);
    TRY(transfer_client_open(&r->copier, b->verb, b->bytes_per_s));
    TRY(log_pin_open(&r->copier.verb, &r->pin));
    return bases_resume(r->bases, &r->like, why);
}

/* A manifest that has failed may still count, and list the bases. ERR_EXISTS: the chain is complete. */
static enum err locked_bases_delete(struct rolling *r, struct buf *why)
{
    SCOPED(manifest_fini) struct manifest newest = {.head.n_keys = 0};
    TRY(encrypted_newest(&r->like.objects, &newest, why));
    if (backup_set_is_complete(&newest.set)) {
        return ERR_EXISTS;
    }
    return bases_give_up(r->bases, &r->like, why);
}

/* The increments need the space more than the new chain does. */
static enum err bases_abandon(struct rolling *r, struct buf *why)
{
    SCOPED_BUF(later_why, BACKUP_WHY_BYTES_MAX);
    pthread_mutex_lock(&r->lock);
    enum err e = locked_bases_delete(r, &later_why);
    pthread_mutex_unlock(&r->lock);
    if (e == ERR_EXISTS) {
        return ERR_FULL;
    }
    if (e == OK) {
        e = increment_make(r, r->asked.place, &later_why);
    }
    if (e != OK) {
        return EXPLAIN(why, ERR_FULL, ". %.*s", (int)later_why.len, (const char *)buf_slice(&later_why).p);
    }
    r->result->has_given_up = true;
    return ERR_FULL;
}

static enum err bases_make(struct rolling *r, struct buf *why)
{
    struct backup *b = &r->asked;
    const struct bases_copy_config cfg = {
        .like = &r->like, .dir = b->dir, .clock = clock_system(), .rng = rng_system()};
    TRY(copier_open(r, why));
    place_progress_begin(b->place, &r->like, "MiB saved");
    enum err e = bases_copy(&r->copier.connection, r->bases, &cfg, why);
    while (e == ERR_FULL && b->make_room != NULL && b->make_room(b->ctx, why) == OK) {
        e = bases_copy(&r->copier.connection, r->bases, &cfg, why);
    }
    if (e == ERR_FULL) {
        return bases_abandon(r, why);
    }
    TRY(e);
    r->has_verified = true;
    return bases_verify(r->bases, &r->like, why);
}

/* --- the run --- */

/* Returns whether the run should wait a little longer for the lagging shards. */
static bool lag_wait(struct rolling *r)
{
    const uint64_t now_ms = clock_mono_ms(clock_system());
    if (r->lag_until_ms == 0) {
        r->lag_until_ms = now_ms + LAG_WAIT_MS;
        verb_warn(r->asked.verb, "some shards could not be saved. The other shards are saved, and the run keeps taking "
                                 "increments for up to five minutes");
    }
    if (now_ms >= r->lag_until_ms) {
        return false;
    }
    backend_pause(LAG_PAUSE_MS);
    return true;
}

/* Does the next piece of work, and an increment. Sets *out_is_over if there is none. */
static enum err round_run(struct rolling *r, bool *out_is_over, struct buf *why)
{
    const struct rolling_state state = state_get(r);
    if (r->bases != NULL && (bases_have_work(r->bases) || (!state.is_complete && !r->has_verified))) {
        TRY(side_threads_start(r));
        TRY(bases_make(r, why));
    } else if (r->bases != NULL && state.lag.unreachable == 0 && bases_are_exhausted(r->bases)) {
        *out_is_over = true; /* A node trims its logs despite the pin. */
        return manifest_make(r, r->asked.place, (struct backup_write){.copies_bases_itself = true}, why);
    } else if (state.lag.large > 0 && log_merge_is_due(&state.manifest)) {
        TRY(side_threads_start(r));
    } else if (state.lag.large == 0 && (!state.is_lagging || !lag_wait(r))) {
        *out_is_over = true;
        return OK;
    }
    return increment_make(r, r->asked.place, why);
}

/* A failed merge is tried again by the next run, unless it has found the chain damaged. */
static enum err last_merge_make(struct rolling *r, struct buf *why)
{
    const struct rolling_state state = state_get(r);
    if (!log_merge_is_due(&state.manifest)) {
        return OK;
    }
    TRY(side_threads_start(r));
    side_thread_close(&r->merger);
    const enum err e = due_merge_make(r, r->asked.place, why);
    if (e == ERR_CORRUPT) {
        return e;
    }
    side_failure_tell(r->asked.verb, "merging small log files", e, why);
    return OK;
}

static enum err rounds_run(struct rolling *r, struct buf *why)
{
    bool is_over = false;
    TRY(increment_make(r, r->asked.place, why));
    for (int round = 0; round < ROLLING_ROUNDS_MAX && !is_over; round++) {
        TRY(round_run(r, &is_over, why));
    }
    return last_merge_make(r, why);
}

enum err rolling_run(struct backup *b, struct buf *why)
{
    SCOPED(rolling_fini) struct rolling r = {.asked = *b, .lock = PTHREAD_MUTEX_INITIALIZER, .result = b};
    if (backup_is_encrypted(b) && backup_is_of_all_shards(b) && !b->leaves_bases) {
        r.bases = bases_new();
        TRY_ALLOC(r.bases);
    }
    TRY(rounds_run(&r, why));
    side_thread_close(&r.merger);
    side_thread_close(&r.ticker);
    if (r.bases == NULL) {
        return OK;
    }
    bases_count(r.bases, &b->taken);
    if (!r.state.is_complete && !r.state.is_lagging) {
        return EXPLAIN(why, ERR_UNAVAILABLE,
                       "%s: the new mail is saved, but some shards could not be copied, so this chain still needs the "
                       "previous one. The next backup run continues the copies",
                       b->dir);
    }
    return OK;
}
