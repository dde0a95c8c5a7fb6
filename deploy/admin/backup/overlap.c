#include "deploy/admin/backup/overlap.h"

#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/clock.h"
#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"

#define FIRST_MS 5000 /* a small cluster needs only the last increment */
#define EVERY_MS 60000

struct overlap {
    struct verb verb; /* these two are copies for the thread */
    struct place place;
    struct job job;
    uint64_t chain;
    uint64_t bytes_per_s;
};

static enum err increment_take(struct overlap *o, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    SCOPED(backup_set_fini) struct backup_set set = {0};
    struct backup run = {.verb = &o->verb,
                         .place = &o->place,
                         .chain = o->chain,
                         .dir = place_path(&o->place, o->chain, path),
                         .set = &set,
                         .bytes_per_s = o->bytes_per_s,
                         .incremental = true,
                         .verify = true};
    arena_reset(&o->verb.arena);
    return backup_make(&run, why);
}

static void failure_tell(struct overlap *o, enum err e, struct buf *why)
{
    if (e != OK) {
        verb_warn(&o->verb, "an incremental backup that ran during the full backup has failed (%s): %.*s", err_text(e),
                  (int)why->len, (const char *)buf_slice(why).p);
    }
    buf_reset(why);
}

static void increments_run(void *arg)
{
    struct overlap *o = arg;
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    for (uint64_t pause_ms = FIRST_MS; job_sleep(&o->job, pause_ms) == OK;) {
        const uint64_t next_ms = clock_mono_ms(clock_system()) + EVERY_MS;
        failure_tell(o, increment_take(o, &why), &why);
        pause_ms = u64_minus(next_ms, clock_mono_ms(clock_system()));
    }
}

/* After an outage the next run resumes the full backup, and tries this again. But a chain that takes no increments any
 * more must not keep its successor from being finished. */
static enum err last_increment_take(void *ctx, struct buf *why)
{
    struct overlap *o = ctx;
    job_stop(&o->job);
    const enum err e = increment_take(o, why);
    if (backup_error_is_outage(e)) {
        return e;
    }
    failure_tell(o, e, why);
    return OK;
}

enum err overlap_open(struct backup *full, uint64_t chain, struct overlap **out)
{
    struct overlap *o = mem_zalloc(sizeof(*o));
    TRY_ALLOC(o);
    *o = (struct overlap){.verb = *full->verb, .place = *full->place, .chain = chain, .bytes_per_s = full->bytes_per_s};
    *out = o;
    o->place.shows_progress = false;
    o->verb.audit = NULL;
    arena_init(&o->verb.arena, full->verb->arena.limit_bytes);
    full->before_commit = last_increment_take;
    full->ctx = o;
    TRY(verb_audit_new(&o->verb, &o->verb.audit));
    return job_start(&o->job, "pb-overlap", increments_run, o);
}

void overlap_end(struct overlap *o, uint64_t new_chain)
{
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    o->chain = new_chain;
    failure_tell(o, increment_take(o, &why), &why);
}

void overlap_close(struct overlap **o)
{
    if (*o == NULL) {
        return;
    }
    job_stop(&(*o)->job);
    verb_audit_free((*o)->verb.audit);
    arena_fini(&(*o)->verb.arena);
    keyring_fini(&(*o)->place.keys);
    mem_free(*o);
}
