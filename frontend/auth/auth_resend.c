/* A new leader of a shard is told what this frontend has verified, in batches, once for each leadership. */
#include <stdlib.h>

#include "frontend/auth/auth_share.h"
#include "frontend/backend/backend_node.h"
#include "proto/base/clock.h"
#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define TICK_MS 1000
#define PAGE 1000
#define BATCH 500
#define ARENA_BYTES (512 * 1024)

struct auth_resend {
    struct backend *backend;
    struct verified_table *own;
    struct {
        uint64_t told; /* the term whose leader has been told */
        uint64_t seen; /* the term in this round */
    } * terms;         /* of each shard that there can be */
    uint32_t shards;
    struct arena arena;
    struct job job;
};

struct places {
    struct verified_place *list;
    size_t n;
};

static bool resend_due(const struct auth_resend *t, struct shard_id shard)
{
    return shard.v < t->shards && t->terms[shard.v].seen != t->terms[shard.v].told;
}

static int by_shard(const void *a, const void *b)
{
    const struct verified_place *x = a;
    const struct verified_place *y = b;
    return (x->shard.v > y->shard.v) - (x->shard.v < y->shard.v);
}

/* Accounts of shards that have a new leader. ERR_NOMEM. */
static enum err places_collect(struct auth_resend *t, struct places *out)
{
    size_t at = 0;
    for (;;) {
        struct verified_place *more = mem_realloc(out->list, (out->n + PAGE) * sizeof(*more));
        TRY_ALLOC(more);
        out->list = more;
        struct verified_place *page = more + out->n;
        size_t got = verified_list(t->own, &at, page, PAGE);
        if (got == 0) {
            break;
        }
        for (size_t i = 0; i < got; i++) {
            if (resend_due(t, page[i].shard)) {
                out->list[out->n++] = page[i];
            }
        }
    }
    qsort(out->list, out->n, sizeof(out->list[0]), by_shard);
    return OK;
}

/* False: the login is not known any more. */
static bool login_make(struct auth_resend *t, const struct verified_place *at, uint64_t now, Pb__Login *out)
{
    struct verified *v = arena_alloc(&t->arena, sizeof(*v)); /* its digest is sent from there */
    if (v == NULL || !verified_get(t->own, at->account, at->key, now, v)) {
        return false;
    }
    *out = auth_share_login(v, now);
    return true;
}

/* Accounts of one shard, BATCH at most. */
static enum err batch_send(struct auth_resend *t, const struct verified_place *list, size_t n)
{
    uint64_t now = clock_mono_ms(clock_system());
    Pb__ReadLogin req = PB__READ_LOGIN__INIT;
    Pb__Login *logins = arena_calloc(&t->arena, n, sizeof(*logins));
    req.told = arena_calloc(&t->arena, n, sizeof(*req.told));
    if (logins == NULL || req.told == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        if (login_make(t, &list[i], now, &logins[req.n_told])) {
            req.told[req.n_told] = &logins[req.n_told];
            req.n_told++;
        }
    }
    const Pb__ReadLoginResult *reply = NULL;
    enum err e = backend_query(t->backend, list[0].shard, rpc_login(&req, &reply), &t->arena);
    if (e == ERR_UNSUPPORTED) {
        return OK; /* an older program, which does not remember logins */
    }
    return e;
}

/* All accounts of one shard. */
static enum err shard_send(struct auth_resend *t, const struct verified_place *list, size_t n)
{
    for (size_t i = 0; i < n; i += BATCH) {
        if (job_stopping(&t->job)) {
            return ERR_SHUTDOWN;
        }
        enum err e = batch_send(t, list + i, size_min(n - i, BATCH));
        arena_reset(&t->arena);
        if (e != OK) {
            return e;
        }
    }
    return OK;
}

/* After an error the shard is told again in the next round. */
static void places_send(struct auth_resend *t, const struct places *p)
{
    for (size_t i = 0, n; i < p->n; i += n) {
        struct shard_id shard = p->list[i].shard;
        for (n = 1; i + n < p->n && p->list[i + n].shard.v == shard.v; n++) {
        }
        if (shard_send(t, p->list + i, n) != OK) {
            t->terms[shard.v].seen = t->terms[shard.v].told;
        }
    }
}

static void terms_told(struct auth_resend *t)
{
    for (uint32_t i = 0; i < t->shards; i++) {
        t->terms[i].told = t->terms[i].seen;
    }
}

static void resend_check(struct auth_resend *t)
{
    struct places p = {.list = NULL};
    bool any = false;
    t->shards = nodes_shards(backend_nodes(t->backend));
    for (struct shard_id s = {0}; s.v < t->shards; s.v++) {
        t->terms[s.v].seen = nodes_term(backend_nodes(t->backend), s);
        any = any || resend_due(t, s);
    }
    if (any && places_collect(t, &p) == OK) {
        places_send(t, &p);
        terms_told(t);
    }
    mem_free(p.list);
}

static void resend_main(void *arg)
{
    struct auth_resend *t = arg;
    while (job_sleep(&t->job, TICK_MS) == OK) {
        resend_check(t);
    }
}

enum err auth_resend_open(struct backend *b, struct verified_table *own, struct auth_resend **out)
{
    struct auth_resend *t = mem_zalloc(sizeof(*t));
    TRY_ALLOC(t);
    t->backend = b;
    t->own = own;
    arena_init(&t->arena, ARENA_BYTES);
    t->terms = mem_sparse(SHARDS_MAX + 1, sizeof(*t->terms));
    if (t->terms == NULL || job_start(&t->job, "pb-logins", resend_main, t) != OK) {
        mem_sparse_free(t->terms);
        mem_free(t);
        return ERR_NOMEM;
    }
    *out = t;
    return OK;
}

void auth_resend_close(struct auth_resend *t)
{
    if (t == NULL) {
        return;
    }
    job_stop(&t->job);
    arena_fini(&t->arena);
    mem_sparse_free(t->terms);
    mem_free(t);
}
