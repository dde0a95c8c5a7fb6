#include "deploy/admin/backup/copy_keepalive.h"

#include "proto/base/clock.h"
#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define SILENCE_MS 2000
#define KEEPALIVE_MS_MAX (15 * 60000) /* a leader sends few copies at a time, and replicas may be waiting for one */

struct copy_keepalive {
    struct verb verb; /* a copy, with an arena of its own */
    struct job job;
    pthread_mutex_t lock; /* for what follows, and during a request */
    struct shard_id shard;
    Pb__ReadBackupRows next;
    uint64_t due_ms;
};

/* If it fails, the caller's own request finds out why. */
static void batch_discard(struct copy_keepalive *k)
{
    SCOPED_BUF(rows, k->verb.arena.limit_bytes);
    const struct verb_exchange x = {
        .shard = k->shard, .call = rpc_backup_rows(&k->next, NULL), .out_attach = &rows, .once = true};
    (void)!verb_exchange(&k->verb, &x);
    arena_reset(&k->verb.arena);
}

static void copy_keepalive_run(void *arg)
{
    struct copy_keepalive *k = arg;
    while (job_sleep(&k->job, SILENCE_MS) == OK) {
        pthread_mutex_lock(&k->lock);
        const uint64_t mono_ms = clock_mono_ms(clock_system());
        if (mono_ms >= k->due_ms && mono_ms - k->due_ms < KEEPALIVE_MS_MAX) {
            batch_discard(k);
        }
        pthread_mutex_unlock(&k->lock);
    }
}

enum err copy_keepalive_resume(struct copy_keepalive **io, const struct verb *v, struct shard_id shard,
                               const Pb__ReadBackupRows *answered)
{
    struct copy_keepalive *k = *io;
    if (k == NULL) {
        *io = k = mem_alloc(sizeof(*k));
        TRY_ALLOC(k);
        *k = (struct copy_keepalive){.verb = *v, .due_ms = UINT64_MAX};
        arena_init(&k->verb.arena, v->arena.limit_bytes);
        pthread_mutex_init(&k->lock, NULL);
        TRY(job_start(&k->job, "pb-keepalive", copy_keepalive_run, k));
    }
    pthread_mutex_lock(&k->lock);
    k->shard = shard;
    k->next = *answered;
    k->next.arrived++;
    k->due_ms = clock_mono_ms(clock_system()) + SILENCE_MS;
    pthread_mutex_unlock(&k->lock);
    return OK;
}

void copy_keepalive_suspend(struct copy_keepalive *k)
{
    if (k != NULL) {
        pthread_mutex_lock(&k->lock);
        k->due_ms = UINT64_MAX;
        pthread_mutex_unlock(&k->lock);
    }
}

void copy_keepalive_free(struct copy_keepalive *k)
{
    if (k != NULL) {
        job_stop(&k->job);
        pthread_mutex_destroy(&k->lock);
        arena_fini(&k->verb.arena);
        mem_free(k);
    }
}
