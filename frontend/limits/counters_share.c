#include "frontend/limits/counters_share.h"

#include "frontend/limits/abuse_calls.h"
#include "proto/base/clock.h"
#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define PAUSE_MS 500
#define BATCHES_MAX 16 /* of one round */
#define ARENA_BYTES (1024 * 1024)

struct counters_share {
    struct backend *backend;
    struct counters *counters;
    uint64_t id; /* of these counts, for storage. A restarted frontend has another, so its earlier counts hold on */
    struct job job;
    struct count_update due[ABUSE_COUNTS_MAX];
    size_t n_due;
    /* The columns of one request. */
    uint64_t keys[ABUSE_COUNTS_MAX];
    uint32_t values[ABUSE_COUNTS_MAX];
    uint32_t keep_ms[ABUSE_COUNTS_MAX];
};

static void request_fill(struct counters_share *s, struct shard_id shard, uint32_t shards, Pb__ReadGuardCount *req)
{
    req->frontend = s->id;
    req->keys = s->keys;
    req->values = s->values;
    req->keep_ms = s->keep_ms;
    for (const struct count_update *r = s->due; r < s->due + s->n_due; r++) {
        if (abuse_shard_of(r->key, shards).v == shard.v) {
            req->keys[req->n_keys++] = r->key;
            req->values[req->n_values++] = r->value;
            req->keep_ms[req->n_keep_ms++] = r->keep_ms;
        }
    }
}

static enum err shard_send(struct counters_share *s, struct shard_id shard, uint32_t shards)
{
    Pb__ReadGuardCount req = PB__READ_GUARD_COUNT__INIT;
    const Pb__ReadGuardCountResult *answer = NULL;
    SCOPED_ARENA(arena, ARENA_BYTES);
    request_fill(s, shard, shards, &req);
    if (req.n_keys == 0) {
        return OK;
    }
    TRY(abuse_calls_send(s->backend, shard, rpc_guard_count(&req, &answer), &arena));
    uint64_t now_ms = clock_mono_ms(clock_system());
    for (size_t i = 0; i < size_min(req.n_keys, answer->n_others); i++) {
        counters_heard(s->counters, req.keys[i], answer->others[i], now_ms);
    }
    return OK;
}

/* False: a shard has not answered. The counts that it has missed are due again in a few seconds. */
static bool batch_send(struct counters_share *s, uint32_t shards)
{
    bool all = true;
    s->n_due = counters_take_due(s->counters, clock_mono_ms(clock_system()), s->due, ABUSE_COUNTS_MAX);
    for (struct shard_id shard = {1}; shard.v <= shards && (all || !job_stopping(&s->job)); shard.v++) {
        all = shard_send(s, shard, shards) == OK && all;
    }
    return all;
}

static void share_round(struct counters_share *s)
{
    uint32_t shards = abuse_calls_shards(s->backend);
    bool more = shards > 0;
    for (size_t i = 0; i < BATCHES_MAX && more; i++) {
        more = batch_send(s, shards) && s->n_due > ABUSE_COUNTS_MAX / 2;
    }
}

static void share_run(void *arg)
{
    struct counters_share *s = arg;
    do {
        share_round(s);
    } while (job_sleep(&s->job, PAUSE_MS) == OK);
}

enum err counters_share_open(struct backend *b, struct counters *counters, struct counters_share **out)
{
    struct counters_share *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->backend = b;
    s->counters = counters;
    s->id = rng_u64(rng_system());
    if (job_start(&s->job, "pb-limits", share_run, s) != OK) {
        mem_free(s);
        return ERR_NOMEM;
    }
    *out = s;
    return OK;
}

void counters_share_close(struct counters_share *s)
{
    if (s != NULL) {
        job_stop(&s->job);
        share_round(s);
        mem_free(s);
    }
}
