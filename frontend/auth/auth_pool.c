#include "frontend/auth/auth_pool.h"

#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "proto/base/assert.h"
#include "proto/base/cpus.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/pool.h"
#include "proto/base/outage.h"

METRIC_COUNTER(metric_hashes, "pillarbox_auth_hashes_total", "Number of password hashes computed.");
METRIC_GAUGE(metric_waiting, "pillarbox_auth_queue", "Number of logins waiting for a password hash to be computed.");

/* Beside a busy event loop a hashing thread gets two thirds of its share of a CPU. A larger difference would starve
 * logins on a busy machine. */
#define NICENESS 2
#define LOOPS_MAX 256 /* further ones share counters */

struct auth_pool {
    struct auth_pool_config cfg;
    struct pool *threads;
    struct list jobs; /* this and the next two: under its lock */
    uint32_t n_jobs;
    uint32_t of_loop[LOOPS_MAX]; /* jobs of each event loop */
};

struct auth_job {
    struct loop_task task; /* first: posted to the fiber's loop when done */
    struct list node;
    const Pb__Credentials *verify; /* NULL: make */
    const struct auth_pool_shortcut *shortcut;
    struct slice password;
    struct arena *arena;
    Pb__Credentials *made;
    enum err result;
    struct err_origin origin;
    bool done;
    struct fiber *fiber;
    struct loop *loop;
};

static uint32_t *of_loop(struct auth_pool *p, const struct auth_job *j)
{
    return &p->of_loop[loop_index(j->loop) % LOOPS_MAX];
}

static void job_done(struct loop *l, struct loop_task *t)
{
    struct auth_job *j = (struct auth_job *)(void *)t;
    (void)l;
    j->done = true;
    fiber_wake(j->fiber);
}

static void hash_job_run(void *owner, void *memory, void *work)
{
    struct auth_job *j = work;
    (void)owner;
    (void)memory;
    metric_add(&metric_waiting, -1);
    if (j->shortcut == NULL || !j->shortcut->answered(j->shortcut->user, &j->result)) {
        j->result = j->verify != NULL ? credentials_verify(j->verify, j->password)
                                      : credentials_make(j->password, rng_system(), j->arena, j->made);
        j->origin = err_origin_of(j->result);
        metric_inc(&metric_hashes);
    }
    loop_post(j->loop, &j->task);
}

static void *hash_job_take(void *owner)
{
    struct auth_pool *p = owner;
    struct list *n = list_pop_front(&p->jobs);
    if (n == NULL) {
        return NULL;
    }
    struct auth_job *j = LIST_ENTRY(n, struct auth_job, node);
    p->n_jobs--;
    (*of_loop(p, j))--;
    return j;
}

static uint32_t threads_wanted(uint32_t configured)
{
    if (configured != 0) {
        return configured;
    }
    return u32_min(cpus_usable(), AUTH_POOL_THREADS);
}

enum err auth_pool_open(const struct auth_pool_config *cfg, struct auth_pool **out)
{
    struct auth_pool *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    list_init(&p->jobs);
    p->cfg = *cfg;
    const struct pool_config pc = {.name = "pb-passwords",
                                   .threads = threads_wanted(cfg->threads),
                                   .niceness = NICENESS,
                                   .owner = p,
                                   .take = hash_job_take,
                                   .run = hash_job_run};
    enum err e = pool_open(&pc, &p->threads);
    if (e != OK) {
        mem_free(p);
        return e;
    }
    *out = p;
    return OK;
}

void auth_pool_close(struct auth_pool *p)
{
    if (p != NULL) {
        pool_close(p->threads);
        mem_free(p);
    }
}

static bool enqueue(struct auth_pool *p, struct auth_job *j)
{
    pool_lock(p->threads);
    bool room = p->n_jobs < p->cfg.queue_max && *of_loop(p, j) < p->cfg.loop_max;
    if (room) {
        list_push_back(&p->jobs, &j->node);
        p->n_jobs++;
        (*of_loop(p, j))++;
        metric_add(&metric_waiting, 1);
        pool_wake(p->threads);
    }
    pool_unlock(p->threads);
    return room;
}

static enum err auth_pool_submit(struct auth_pool *p, struct auth_job *j)
{
    j->task.fn = job_done;
    j->fiber = fiber_self();
    j->loop = fiber_loop();
    ASSERT(j->fiber != NULL);
    if (!enqueue(p, j)) {
        outage_note(OUTAGE_THREADS);
        return ERR_OVERLOAD;
    }
    while (!j->done) {
        fiber_park();
    }
    return err_adopt(j->result, j->origin);
}

enum err auth_pool_verify(struct auth_pool *p, const Pb__Credentials *c, struct slice password,
                          const struct auth_pool_shortcut *shortcut)
{
    struct auth_job j = {.verify = c, .password = password, .shortcut = shortcut};
    return auth_pool_submit(p, &j);
}

enum err auth_pool_make(struct auth_pool *p, struct slice password, struct arena *arena, Pb__Credentials *out)
{
    struct auth_job j = {.password = password, .arena = arena, .made = out};
    return auth_pool_submit(p, &j);
}
