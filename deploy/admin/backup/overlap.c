#include "deploy/admin/backup/overlap.h"

#include "deploy/admin/backup/rotation_record.h"
#include "deploy/admin/backup/side_thread.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"

#define FIRST_MS 5000 /* a small cluster needs only the last increment */

struct overlap {
    struct side_thread side;
    uint64_t chain;
    uint64_t bytes_per_s;
    const char *beside; /* The run's other work, for messages. */
    bool records_time;
    uint64_t oldest_s;
    uint64_t reach_ms;
};

static enum err time_record(struct overlap *o, const struct backup_set *set, struct buf *why)
{
    if (!o->records_time || !backup_time_counts(set)) {
        return OK;
    }
    o->reach_ms = backup_set_reach_ms(set);
    const enum err e = rotation_record_end(&o->side.place, o->oldest_s, o->reach_ms / 1000);
    if (e != OK) {
        return EXPLAIN(why, e, "the increment is saved, but its time could not be recorded in the cluster");
    }
    return OK;
}

static enum err overlap_increment_take(struct overlap *o, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    SCOPED(backup_set_fini) struct backup_set set = {0};
    struct backup run = {.verb = &o->side.verb,
                         .place = &o->side.place,
                         .chain = o->chain,
                         .dir = place_path(&o->side.place, o->chain, path),
                         .set = &set,
                         .bytes_per_s = o->bytes_per_s,
                         .incremental = true,
                         .verify = true};
    arena_reset(&o->side.verb.arena);
    TRY(backup_make(&run, why));
    return time_record(o, &set, why);
}

static void failure_tell(struct overlap *o, enum err e, struct buf *why)
{
    if (e != OK) {
        verb_warn(&o->side.verb, "an incremental backup that ran during %s has failed (%s): %.*s", o->beside,
                  err_text(e), (int)why->len, (const char *)buf_slice(why).p);
    }
    buf_reset(why);
}

static void increments_run(void *arg)
{
    struct overlap *o = arg;
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    for (uint64_t pause_ms = FIRST_MS; job_sleep(&o->side.job, pause_ms) == OK;) {
        const uint64_t next_ms = clock_mono_ms(clock_system()) + BACKUP_INCREMENT_EVERY_MS;
        failure_tell(o, overlap_increment_take(o, &why), &why);
        pause_ms = u64_minus(next_ms, clock_mono_ms(clock_system()));
    }
}

/* After an outage the next run resumes the full backup, and tries this again. But a chain that takes no increments any
 * more must not keep its successor from being finished. */
static enum err last_increment_take(void *ctx, struct buf *why)
{
    struct overlap *o = ctx;
    job_stop(&o->side.job);
    const enum err e = overlap_increment_take(o, why);
    if (backup_error_is_outage(e)) {
        return e;
    }
    failure_tell(o, e, why);
    return OK;
}

/* `settings` has all members but `side`. */
static enum err overlap_start(const struct place *p, const struct overlap *settings, struct overlap **out)
{
    struct overlap *o = mem_alloc(sizeof(*o));
    TRY_ALLOC(o);
    *o = *settings;
    *out = o;
    return side_thread_start(&o->side, p, "pb-overlap", increments_run, o);
}

enum err overlap_open(struct backup *full, uint64_t chain, struct overlap **out)
{
    const struct overlap settings = {.chain = chain, .bytes_per_s = full->bytes_per_s, .beside = "the full backup"};
    TRY(overlap_start(full->place, &settings, out));
    full->before_commit = last_increment_take;
    full->ctx = *out;
    return OK;
}

enum err overlap_open_recording(const struct place *p, uint64_t chain, uint64_t bytes_per_s, uint64_t oldest_s,
                                struct overlap **out)
{
    const struct overlap settings = {.chain = chain,
                                     .bytes_per_s = bytes_per_s,
                                     .beside = "the deletion of old chains",
                                     .records_time = true,
                                     .oldest_s = oldest_s};
    return overlap_start(p, &settings, out);
}

uint64_t overlap_stop(struct overlap *o)
{
    job_stop(&o->side.job);
    return o->reach_ms;
}

void overlap_end(struct overlap *o, uint64_t new_chain)
{
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    o->chain = new_chain;
    failure_tell(o, overlap_increment_take(o, &why), &why);
}

void overlap_close(struct overlap **o)
{
    if (*o == NULL) {
        return;
    }
    side_thread_close(&(*o)->side);
    mem_free(*o);
}
