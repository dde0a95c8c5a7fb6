#include <stdlib.h>
#include <string.h>

#include "frontend/backend/watch_internal.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

#define SILENCE_MS 3000
#define TICK_MS 500
#define CHECK_ACCOUNTS_MAX 500
#define ARENA_BYTES (256 * 1024)

METRIC_COUNTER(metric_checks, "pillarbox_hint_checks_total",
               "Number of times that accounts watched by sessions were checked for changes, because change "
               "notifications from storage may have been lost, or the registration for them was due for renewal.");

struct check {
    struct shard_bits shards;
    struct shard_bits failed; /* of them: nobody answered */
    bool failed_any;
    struct shard_id shard;
    uint64_t accounts[CHECK_ACCOUNTS_MAX];
    size_t n;
};

static bool check_send(struct watch_registry *r, struct check *c, struct arena *arena)
{
    Pb__ReadWatch req = PB__READ_WATCH__INIT;
    const Pb__ReadWatchResult *res = NULL;
    req.accounts = c->accounts;
    req.n_accounts = c->n;
    bool good = backend_query(r->backend, c->shard, rpc_watch(&req, &res), arena) == OK;
    good = good && res->modseqs.len == c->n * 8;
    for (size_t i = 0; good && i < c->n; i++) {
        struct account_id a = {c->accounts[i]};
        struct shard_id moved = {res->shards.len == c->n * 4 ? get_le32(res->shards.data + i * 4) : 0};
        if (moved.v != 0) {
            watch_account_moved(r, a, moved);
            job_wake(&r->job);
        } else {
            watch_account_answered(r, a, c->shard, get_le64(res->modseqs.data + i * 8));
        }
    }
    arena_reset(arena);
    return good;
}

struct account_at {
    struct account_id account;
    struct shard_id shard;
};

/* Appends the accounts of a stripe in these shards, so that no lock is held while asking. */
static enum err stripe_accounts(struct stripe *s, const struct shard_bits *shards, struct buf *out)
{
    enum err e = OK;
    pthread_mutex_lock(&s->lock);
    struct hmap_iter it = hmap_iter_make(&s->map);
    for (struct hmap_node *h = hmap_iter_next(&it); h != NULL && e == OK; h = hmap_iter_next(&it)) {
        const struct watched *w = HMAP_ENTRY(h, struct watched, node);
        const struct account_at at = {w->account, w->shard};
        if (bits_has(shards, w->shard)) {
            e = buf_append(out, &at, sizeof(at));
        }
    }
    pthread_mutex_unlock(&s->lock);
    return e;
}

static int by_shard(const void *a, const void *b)
{
    const struct account_at *x = a;
    const struct account_at *y = b;
    return (x->shard.v > y->shard.v) - (x->shard.v < y->shard.v);
}

static void check_failed(struct check *c, struct shard_id shard)
{
    bits_set(&c->failed, shard);
    c->failed_any = true;
}

static void check_accounts(struct watch_registry *r, struct check *c, struct account_at *list, size_t n,
                           struct arena *arena)
{
    qsort(list, n, sizeof(*list), by_shard);
    c->n = 0;
    for (size_t k = 0; k < n; k++) {
        c->shard = list[k].shard;
        c->accounts[c->n++] = list[k].account.v;
        bool last = k + 1 == n || list[k + 1].shard.v != c->shard.v || c->n == CHECK_ACCOUNTS_MAX;
        if (last) {
            if (bits_has(&c->failed, c->shard) || !check_send(r, c, arena)) {
                check_failed(c, c->shard);
            }
            c->n = 0;
        }
    }
}

/* Asks for every watched account of c->shards; those that could not be asked are in c->failed. */
static void check_all(struct watch_registry *r, struct check *c, struct arena *arena)
{
    memset(&c->failed, 0, sizeof(c->failed));
    c->failed_any = false;
    metric_inc(&metric_checks);
    SCOPED_BUF(list, SIZE_MAX / 2);
    for (size_t i = 0; i < WATCH_STRIPES; i++) {
        if (stripe_accounts(&r->stripes[i], &c->shards, &list) != OK) {
            c->failed = c->shards;
            c->failed_any = true;
            return;
        }
    }
    if (list.len > 0) {
        check_accounts(r, c, (struct account_at *)(uintptr_t)buf_slice(&list).p, list.len / sizeof(struct account_at),
                       arena);
    }
}

/* Marks the sources whose hints were lost, and those that are silent, every SILENCE_MS while the silence lasts. False:
 * there is none. */
static bool sources_mark(struct watch_registry *r, uint64_t now)
{
    bool any = false;
    for (unsigned i = 0; i < r->n_sources; i++) {
        struct source *s = &r->sources[i];
        s->gap = s->open && (s->gap || now - s->heard_ms >= SILENCE_MS);
        any = any || s->gap;
        if (s->leads_more) {
            s->leads_more = false;
            nodes_refresh_soon(r->backend->nodes, i);
        }
    }
    return any;
}

/* The shards that such a node may lead have to be checked. A leader that the map learns of later is checked then. */
static void sources_check(struct watch_registry *r, uint64_t now)
{
    const struct nodes *m = r->backend->nodes;
    if (!sources_mark(r, now)) {
        return;
    }
    for (struct shard_id shard = {0}; shard.v < nodes_shards(m); shard.v++) {
        uint32_t slot = nodes_leader_slot(m, shard);
        if (slot == SLOT_NONE || r->sources[slot].gap) {
            watch_missed_shard(r, shard);
        }
    }
    for (struct source *s = r->sources; s < r->sources + r->n_sources; s++) {
        s->heard_ms = s->gap ? now : s->heard_ms;
        s->gap = false;
    }
}

/* Takes the shards that have to be checked. False: there are none. */
static bool missed_take(struct watch_registry *r, struct shard_bits *out)
{
    pthread_mutex_lock(&r->lock);
    sources_check(r, clock_mono_ms(r->clock));
    const bool any = r->missed_any;
    if (any) {
        *out = r->missed;
        memset(&r->missed, 0, sizeof(r->missed));
        r->missed_any = false;
    }
    pthread_mutex_unlock(&r->lock);
    return any;
}

static void missed_return(struct watch_registry *r, const struct check *c)
{
    pthread_mutex_lock(&r->lock);
    for (size_t i = 0; i < SHARD_BITS / 64; i++) {
        r->missed.bits[i] |= c->failed.bits[i];
    }
    r->missed_any = r->missed_any || c->failed_any;
    pthread_mutex_unlock(&r->lock);
}

/* Sends an empty check to each node that has not seen its token yet, so that a process without watches gets no hints.
 * If the call fails, the node's next heartbeat causes another one. */
static void tokens_use(struct watch_registry *r, struct check *c, struct arena *arena)
{
    const struct nodes *m = r->backend->nodes;
    c->n = 0;
    for (c->shard.v = 1; c->shard.v < nodes_shards(m); c->shard.v++) {
        const uint32_t slot = nodes_leader_slot(m, c->shard);
        if (slot != SLOT_NONE && __atomic_load_n(&r->is_token_unused[slot], __ATOMIC_SEQ_CST)) {
            __atomic_store_n(&r->is_token_unused[slot], false, __ATOMIC_SEQ_CST);
            (void)check_send(r, c, arena);
        }
    }
}

void watch_check_run(struct watch_registry *r, struct arena *arena)
{
    struct check c;
    if (missed_take(r, &c.shards)) {
        check_all(r, &c, arena);
        missed_return(r, &c);
    }
    tokens_use(r, &c, arena);
}

static void watch_check_main(void *arg)
{
    struct watch_registry *r = arg;
    SCOPED_ARENA(arena, ARENA_BYTES);
    do {
        watch_check_run(r, &arena);
    } while (job_sleep(&r->job, TICK_MS) == OK);
}

enum err watch_registry_start(struct watch_registry *r)
{
    return job_start(&r->job, "pb-hints", watch_check_main, r);
}

void watch_registry_stop(struct watch_registry *r)
{
    job_stop(&r->job);
}
