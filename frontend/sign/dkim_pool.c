#include "frontend/sign/dkim_pool.h"

#include <openssl/evp.h>

#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "frontend/sign/dkim_ring.h"
#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/pool.h"
#include "proto/base/outage.h"

#define NICENESS 2
#define CACHE_SLOTS 1024

METRIC_COUNTER(metric_signatures, "pillarbox_dkim_signatures_total",
               "Number of DKIM signatures created, usually two per message.");
METRIC_COUNTER(metric_seals, "pillarbox_arc_seals_total", "Number of ARC sets created.");
METRIC_GAUGE(
    metric_waiting, "pillarbox_dkim_queue",
    "Number of messages waiting for a DKIM or ARC signature. While more than 2048 are waiting, new mail is deferred.");

struct dkim_pool {
    struct pool *threads;
    struct list jobs; /* this and n_jobs: under the threads' lock */
    uint32_t n_jobs;
    uint32_t queue_max;
};

/* A key is found by the hash of its bytes, so a slot is never out of date. */
struct cache_slot {
    uint8_t hash[SHA256_DIGEST_LENGTH];
    EVP_PKEY *parsed;
};

struct sign_job {
    struct loop_task task; /* first: posted to the fiber's loop when done */
    struct list node;
    const struct dkim_field *field;
    const Pb__DkimKeys *ring;
    struct buf *out;
    enum err result;
    struct err_origin origin;
    bool done;
    struct fiber *fiber;
    struct loop *loop;
};

static enum err cache_get(struct cache_slot *cache, const Pb__DkimKey *key, EVP_PKEY **out)
{
    struct cache_slot wanted;
    SHA256(key->private_key.data, key->private_key.len, wanted.hash);
    /* The algorithms use different slots: else the two keys of a domain might push each other out for ever. */
    size_t pair = get_le32(wanted.hash) % (CACHE_SLOTS / 2);
    struct cache_slot *slot = &cache[2 * pair + (key->algorithm == PB__DKIM_KEY__ALGORITHM__RSA)];
    if (memcmp(slot->hash, wanted.hash, sizeof(wanted.hash)) != 0) {
        TRY(dkim_key_parse(key, &wanted.parsed));
        EVP_PKEY_free(slot->parsed);
        *slot = wanted;
    }
    *out = slot->parsed;
    return OK;
}

static void cache_free(void *owner, void *memory)
{
    struct cache_slot *cache = memory;
    (void)owner;
    for (size_t i = 0; i < CACHE_SLOTS; i++) {
        EVP_PKEY_free(cache[i].parsed);
    }
}

static enum err sign_by(const struct sign_job *j, Pb__DkimKey__Algorithm algorithm, struct cache_slot *cache)
{
    for (size_t i = 0; i < j->ring->n_keys; i++) {
        const Pb__DkimKey *key = j->ring->keys[i];
        if (key->algorithm == algorithm && dkim_state_of(key, j->field->now_s) == DKIM_SIGNING) {
            EVP_PKEY *parsed;
            TRY(cache_get(cache, key, &parsed));
            TRY(dkim_field_write(j->field, key, parsed, j->out));
            if (j->field->arc != NULL) {
                metric_inc(&metric_seals);
                return OK;
            }
            metric_inc(&metric_signatures);
        }
    }
    return OK;
}

/* RSA comes first, for verifiers that look at one signature and do not know Ed25519. A hop has one ARC set, so that
 * is made with RSA alone. */
static enum err sign_all(const struct sign_job *j, struct cache_slot *cache)
{
    TRY(sign_by(j, PB__DKIM_KEY__ALGORITHM__RSA, cache));
    if (j->field->arc != NULL) {
        return OK;
    }
    return sign_by(j, PB__DKIM_KEY__ALGORITHM__ED25519, cache);
}

static void job_run(void *owner, void *memory, void *work)
{
    struct sign_job *j = work;
    (void)owner;
    j->result = sign_all(j, memory);
    j->origin = err_origin_of(j->result);
    loop_post(j->loop, &j->task);
}

static void job_done(struct loop *l, struct loop_task *t)
{
    struct sign_job *j = (struct sign_job *)(void *)t;
    (void)l;
    j->done = true;
    fiber_wake(j->fiber);
}

static void *job_take(void *owner)
{
    struct dkim_pool *p = owner;
    struct list *n = list_pop_front(&p->jobs);
    if (n == NULL) {
        return NULL;
    }
    p->n_jobs--;
    metric_add(&metric_waiting, -1);
    return LIST_ENTRY(n, struct sign_job, node);
}

static bool job_add(struct dkim_pool *p, struct sign_job *j)
{
    pool_lock(p->threads);
    bool room = p->n_jobs < p->queue_max;
    if (room) {
        list_push_back(&p->jobs, &j->node);
        p->n_jobs++;
        metric_add(&metric_waiting, 1);
        pool_wake(p->threads);
    }
    pool_unlock(p->threads);
    return room;
}

static enum err sign_here(const struct sign_job *j)
{
    struct cache_slot *cache = mem_zalloc(CACHE_SLOTS * sizeof(*cache));
    TRY_ALLOC(cache);
    const enum err e = sign_all(j, cache);
    cache_free(NULL, cache);
    mem_free(cache);
    return e;
}

enum err dkim_pool_sign(struct dkim_pool *p, const struct dkim_field *field, const Pb__DkimKeys *ring, struct buf *out)
{
    if (p == NULL) {
        return sign_here(&(struct sign_job){.field = field, .ring = ring, .out = out});
    }
    struct sign_job j = {
        .task.fn = job_done, .field = field, .ring = ring, .out = out, .fiber = fiber_self(), .loop = fiber_loop()};
    ASSERT(j.fiber != NULL);
    if (!job_add(p, &j)) {
        outage_note(OUTAGE_THREADS);
        return ERR_OVERLOAD;
    }
    while (!j.done) {
        fiber_park();
    }
    return err_adopt(j.result, j.origin);
}

enum err dkim_pool_open(uint32_t threads, uint32_t queue_max, struct dkim_pool **out)
{
    struct dkim_pool *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    list_init(&p->jobs);
    p->queue_max = queue_max;
    const struct pool_config cfg = {.name = "pb-dkim",
                                    .threads = threads,
                                    .niceness = NICENESS,
                                    .memory_bytes = CACHE_SLOTS * sizeof(struct cache_slot),
                                    .owner = p,
                                    .take = job_take,
                                    .run = job_run,
                                    .end = cache_free};
    enum err e = pool_open(&cfg, &p->threads);
    if (e != OK) {
        mem_free(p);
        return e;
    }
    *out = p;
    return OK;
}

void dkim_pool_close(struct dkim_pool *p)
{
    if (p != NULL) {
        pool_close(p->threads);
        mem_free(p);
    }
}
