#include "storage/dispatch/dispatch.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/rpc/frame.h"
#include "storage/dispatch/dispatch_internal.h"

#define LEASE_MS_DEFAULT 300000
#define BACKLOGS_MAX_DEFAULT 65536

static const struct dispatch_job *const jobs[] = {&finder_job, &takeover_job, &sweep_job, &census_job};

enum err dispatch_new(const struct dispatch_host *host, uint32_t n_shards, struct dispatch **out)
{
    struct dispatch *d = mem_sparse(1, sizeof(*d) + (SHARDS_MAX + 1) * sizeof(d->shards[0]));
    uint32_t *order = mem_sparse(SHARDS_MAX + 1, sizeof(*order));
    if (d == NULL || order == NULL) {
        mem_sparse_free(d);
        mem_sparse_free(order);
        return ERR_NOMEM;
    }
    d->host = *host;
    if (host->backlogs_max == 0) {
        d->host.backlogs_max = BACKLOGS_MAX_DEFAULT;
    }
    d->order = order;
    d->lease_ms = LEASE_MS_DEFAULT;
    rng_seeded_init(&d->rng, 1);
    buf_init(&d->packed, RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES);
    dispatch_grow(d, n_shards);
    *out = d;
    return OK;
}

void dispatch_grow(struct dispatch *d, uint32_t n_shards)
{
    for (; d->n_shards < n_shards; d->n_shards++) {
        struct dispatch_shard *sh = &d->shards[d->n_shards];
        sh->id.v = d->n_shards;
        hmap_init(&sh->backlogs);
        list_init(&sh->leasing.offers);
        for (uint32_t i = 0; i < d->n_takers; i++) {
            line_init(&d->takers[i]->lines[sh->id.v]);
        }
    }
}

void dispatch_free(struct dispatch *d)
{
    if (d == NULL) {
        return;
    }
    for (uint32_t i = 0; i < d->n_shards; i++) {
        dispatch_lead(d, d->shards[i].id, 0);
        offer_free_all(&d->shards[i].leasing.offers);
    }
    takers_free(d);
    buf_fini(&d->packed);
    mem_sparse_free(d->order);
    mem_sparse_free(d);
}

/* --- what happens --- */

void dispatch_lead(struct dispatch *d, struct shard_id shard, uint64_t term)
{
    struct dispatch_shard *sh = &d->shards[shard.v];
    if (sh->term == term) {
        return;
    }
    sh->term = term;
    backlog_free_all(d, sh);
    takeover_restart(sh);
    sh->finder = (struct finder){.due_wall_ms = 0};
    sh->sweep = (struct sweep){.last.oldest_wall_ms = DISPATCH_NEVER};
    sh->totals_changed = true;
    sh->totals_rest_until_ms = 0;
}

void dispatch_event(struct dispatch *d, struct shard_id shard, const struct queue_event *ev, struct dispatch_time now)
{
    struct dispatch_shard *sh = &d->shards[shard.v];
    d->now = now;
    if (sh->term == 0) {
        return;
    }
    sh->totals_changed = true;
    sh->sweep.due_wall_ms = 0;
    if (ev->site == QUEUE_EVENT_ANY_SITE) {
        finder_expect(sh, 0);
        sh->finder.rest_until_ms = 0;
        takeover_restart(sh); /* an account may have been fenced since the last round, refusing reports */
    } else if (ev->site == LANE_SITE_LEASES) {
        takeover_expect(d, sh);
    } else if (ev->due_ms > now.wall_ms) {
        finder_expect(sh, ev->due_ms);
    } else {
        struct backlog *b = backlog_wake(d, sh, ev->site);
        if (b != NULL) {
            backlog_hurry(d, b, ev->account);
        }
    }
}

void dispatch_take(struct dispatch *d, void *call, struct slice request, struct dispatch_time now)
{
    d->now = now;
    enum err e = takers_call(d, call, request);
    if (e != OK) {
        d->host.answer(d->host.ctx, call, e, slice_str(""));
    }
}

void dispatch_done(struct dispatch *d, uint32_t ticket, enum err status, struct slice result, struct dispatch_time now)
{
    struct dispatch_shard *sh = &d->shards[ticket / PROPOSAL_KINDS];
    enum proposal_kind kind = ticket % PROPOSAL_KINDS;
    d->now = now;
    sh->proposing[kind] = false;
    host_check(d, sh, status);
    if (kind == PROPOSAL_LEASE) {
        leasing_done(d, sh, status, result);
    } else if (kind == PROPOSAL_WATCH) {
        takeover_done(d, sh, status);
    }
}

/* --- what is due --- */

static enum err job_step(struct dispatch *d, struct dispatch_shard *sh, const struct dispatch_job *job)
{
    struct store s;
    TRY(d->host.snapshot(d->host.ctx, sh->id, &s));
    return job->step(d, sh, &s);
}

static uint64_t job_due_ms(const struct dispatch *d, const struct dispatch_shard *sh, const struct dispatch_job *job)
{
    return u64_max(sh->paused_until_ms, job->due_ms(d, sh));
}

/* Returns when the next one is due. That is at once after any step, which may have found work for calls. */
static uint64_t shard_jobs_run(struct dispatch *d, struct dispatch_shard *sh)
{
    uint64_t next_ms = DISPATCH_NEVER;
    for (size_t i = 0; sh->term != 0 && i < sizeof(jobs) / sizeof(jobs[0]); i++) {
        uint64_t due_ms = job_due_ms(d, sh, jobs[i]);
        if (due_ms <= d->now.mono_ms) {
            host_check(d, sh, job_step(d, sh, jobs[i]));
        }
        next_ms = u64_min(next_ms, due_ms);
    }
    return next_ms;
}

static uint64_t shards_run(struct dispatch *d)
{
    uint64_t next_ms = leasing_run(d);
    uint64_t first = rng_below(&d->rng, d->n_shards); /* jobs of different shards share bounds */
    for (uint32_t i = 0; i < d->n_shards; i++) {
        next_ms = u64_min(next_ms, shard_jobs_run(d, &d->shards[(first + i) % d->n_shards]));
    }
    return next_ms;
}

uint64_t dispatch_run(struct dispatch *d, struct dispatch_time now)
{
    d->now = now;
    uint64_t next_ms = takers_run(d);
    if (!d->draining) {
        next_ms = u64_min(next_ms, shards_run(d));
    }
    if (next_ms == DISPATCH_NEVER) {
        return DISPATCH_NEVER;
    }
    return u64_minus(next_ms, now.mono_ms);
}

bool dispatch_drain(struct dispatch *d)
{
    d->draining = true;
    for (uint32_t i = 0; i < d->n_takers; i++) {
        if (d->takers[i]->proposals > 0 || !list_empty(&d->takers[i]->leased)) {
            return false;
        }
    }
    return true;
}
