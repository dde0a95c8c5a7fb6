#include "deploy/admin/verbs/parallel.h"

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit.h"
#include "frontend/backend/gateways.h"
#include "proto/base/cpus.h"
#include "proto/base/minmax.h"
#include "proto/base/pool.h"

#define CUSTOMER_THREADS 2
#define HASHING_THREADS_MAX 8 /* Each hash takes 19 MiB, and an API server runs several imports at once. */

struct steps {
    const struct verb *verb;
    verb_step step;
    void *user;
    size_t n, next;
    enum err failed; /* atomic */

    /* Of the step that failed. */
    bool unanswered;
    struct err_origin origin;
    enum err reported;
    const char *code;
};

uint32_t verb_hashing_threads(void)
{
    return u32_min(cpus_usable(), HASHING_THREADS_MAX);
}

static void steps_fail(struct steps *s, const struct verb *v, enum err e)
{
    enum err none = OK;
    if (e != OK && __atomic_compare_exchange_n(&s->failed, &none, e, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
        s->unanswered = v->unanswered;
        s->origin = err_origin_of(e);
        s->reported = v->reported;
        s->code = v->code;
    }
}

/* The threads share the connection, and nothing else. */
static void caller_begin(void *owner, void *memory)
{
    struct steps *s = owner;
    struct verb *v = memory;
    *v = *s->verb;
    v->audit = NULL;
    arena_init(&v->arena, s->verb->arena.limit_bytes);
    steps_fail(s, v, verb_audit_new(v, &v->audit));
}

static void caller_end(void *owner, void *memory)
{
    struct verb *v = memory;
    (void)owner;
    verb_audit_free(v->audit);
    arena_fini(&v->arena);
}

/* The work is the step's number plus one, since NULL is none. */
static void *step_take(void *owner)
{
    struct steps *s = owner;
    if (s->next == s->n || __atomic_load_n(&s->failed, __ATOMIC_RELAXED) != OK) {
        return NULL;
    }
    return (void *)(uintptr_t)++s->next;
}

static void step_run(void *owner, void *memory, void *work)
{
    struct steps *s = owner;
    struct verb *v = memory;
    if (v->gateways != NULL && gateways_cancelled(v->gateways)) { /* steps that only hash would not notice */
        steps_fail(s, v, ERR_SHUTDOWN);
        return;
    }
    steps_fail(s, v, s->step(v, (uintptr_t)work - 1, s->user));
    arena_reset(&v->arena);
}

enum err verb_parallel(struct verb *v, uint32_t threads, size_t n, verb_step step, void *user)
{
    if (verb_is_scoped(v)) {
        threads = (uint32_t)size_min(threads, CUSTOMER_THREADS);
    }
    struct steps s = {.verb = v, .step = step, .user = user, .n = n};
    const struct pool_config cfg = {.name = "pb-ctl",
                                    .threads = (uint32_t)size_min(threads, n),
                                    .memory_bytes = sizeof(struct verb),
                                    .owner = &s,
                                    .take = step_take,
                                    .run = step_run,
                                    .begin = caller_begin,
                                    .end = caller_end};
    struct pool *pool;
    uint32_t shards;
    TRY(verb_shards(v, &shards)); /* connects, before the threads copy the connection */
    TRY(pool_open(&cfg, &pool));
    pool_close(pool);
    v->unanswered = s.unanswered;
    if (s.failed != OK && s.reported == s.failed) {
        verb_code(v, s.code);
        return verb_fail_as(v, VERB_FAILED, err_adopt(s.failed, s.origin));
    }
    return err_adopt(s.failed, s.origin);
}
