#include "storage/backup/backup_parallel.h"

#include "proto/base/minmax.h"
#include "proto/base/pool.h"
#include "proto/base/scope.h"

struct shared_steps {
    backup_parallel_fn step;
    void *user;
    size_t n, next;
    enum err failed; /* atomic */
    struct err_origin origin;
    struct buf *why;
};

/* The work is the step's number plus one, since NULL is none. */
static void *shared_take(void *owner)
{
    struct shared_steps *s = owner;
    const bool over = s->next == s->n || __atomic_load_n(&s->failed, __ATOMIC_RELAXED) != OK;
    return over ? NULL : (void *)(uintptr_t)++s->next;
}

static void shared_run(void *owner, void *memory, void *work)
{
    struct shared_steps *s = owner;
    enum err none = OK;
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    (void)memory;
    const enum err e = s->step(s->user, (uintptr_t)work - 1, &why);
    if (e != OK && __atomic_compare_exchange_n(&s->failed, &none, e, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
        s->origin = err_origin_of(e);
        (void)!buf_append_slice(s->why, buf_slice(&why)); /* the error says enough without it */
    }
}

enum err backup_parallel(uint32_t threads, size_t n, backup_parallel_fn step, void *user, struct buf *why)
{
    struct shared_steps s = {.step = step, .user = user, .n = n, .why = why};
    const struct pool_config cfg = {.name = "pb-bucket",
                                    .threads = (uint32_t)size_min(threads, n),
                                    .owner = &s,
                                    .take = shared_take,
                                    .run = shared_run};
    if (cfg.threads > 1) {
        struct pool *pool;
        TRY(pool_open(&cfg, &pool));
        pool_close(pool);
    }
    for (void *work = shared_take(&s); work != NULL; work = shared_take(&s)) {
        shared_run(&s, NULL, work);
    }
    return err_adopt(s.failed, s.origin);
}
