#include "storage/scheduler/scheduler.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/rpc/transport/frame.h"
#include "storage/scheduler/scheduler_internal.h"

#define LEASE_MS_DEFAULT 300000
#define BACKLOGS_MAX_DEFAULT 65536

static const struct scheduler_job *const jobs[] = {&due_scan_job,    &lease_watch_job, &dead_scan_job,
                                                   &orphan_scan_job, &expiry_scan_job, &queue_stats_job};

enum err scheduler_new(const struct scheduler_host *host, uint32_t n_shards, struct scheduler **out)
{
    struct scheduler *sched = mem_sparse(1, sizeof(*sched) + (SHARDS_MAX + 1) * sizeof(sched->shards[0]));
    uint32_t *order = mem_sparse(SHARDS_MAX + 1, sizeof(*order));
    if (sched == NULL || order == NULL) {
        mem_sparse_free(sched);
        mem_sparse_free(order);
        return ERR_NOMEM;
    }
    sched->host = *host;
    if (host->backlogs_max == 0) {
        sched->host.backlogs_max = BACKLOGS_MAX_DEFAULT;
    }
    sched->order = order;
    sched->lease_ms = LEASE_MS_DEFAULT;
    rng_seeded_init(&sched->rng, 1);
    hmap_init(&sched->dead.by_id);
    hmap_init(&sched->hosts.by_id);
    list_init(&sched->hosts.by_call);
    buf_init(&sched->packed, RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES);
    scheduler_grow(sched, n_shards);
    *out = sched;
    return OK;
}

void scheduler_grow(struct scheduler *sched, uint32_t n_shards)
{
    for (; sched->n_shards < n_shards; sched->n_shards++) {
        struct scheduler_shard *sh = &sched->shards[sched->n_shards];
        sh->id.v = sched->n_shards;
        hmap_init(&sh->backlogs);
        list_init(&sh->leasing.items);
        for (uint32_t i = 0; i < sched->n_relays; i++) {
            run_queue_init(&sched->relays[i]->run_queues[sh->id.v]);
        }
    }
}

void scheduler_free(struct scheduler *sched)
{
    if (sched == NULL) {
        return;
    }
    for (uint32_t i = 0; i < sched->n_shards; i++) {
        scheduler_lead(sched, sched->shards[i].id, 0);
        work_item_free_all(&sched->shards[i].leasing.items);
    }
    relay_table_free(sched);
    relay_hosts_free(sched);
    hmap_fini(&sched->dead.by_id);
    buf_fini(&sched->packed);
    mem_sparse_free(sched->order);
    mem_sparse_free(sched);
}

/* --- what happens --- */

void scheduler_lead(struct scheduler *sched, struct shard_id shard, uint64_t term)
{
    struct scheduler_shard *sh = &sched->shards[shard.v];
    if (sh->term == term) {
        return;
    }
    sh->term = term;
    backlog_free_all(sched, sh);
    lease_watch_restart(sh);
    sh->dead_scan = (struct lease_scan){.due_ms = 0};
    sh->orphan_scan = (struct orphan_scan){.scan.due_ms = 0, .next_relays_since_ms = 0};
    sh->due_scan = (struct due_scan){.due_wall_ms = 0};
    sh->expiry_scan = (struct expiry_scan){.last.oldest_wall_ms = SCHEDULER_NEVER};
    sh->totals_changed = true;
    sh->totals_not_before_ms = 0;
}

void scheduler_event(struct scheduler *sched, struct shard_id shard, const struct queue_event *ev,
                     struct scheduler_time now)
{
    struct scheduler_shard *sh = &sched->shards[shard.v];
    sched->now = now;
    if (sh->term == 0) {
        return;
    }
    sh->totals_changed = true;
    sh->expiry_scan.due_wall_ms = 0;
    if (ev->site == QUEUE_EVENT_ANY_SITE) {
        due_scan_expect(sh, 0);
        sh->due_scan.not_before_ms = 0;
        lease_watch_restart(sh); /* an account may have been fenced since the last round, refusing results */
        dead_scan_expect(sh, 0);
    } else if (ev->site == QUEUE_INDEX_SITE_LEASES) {
        lease_watch_expect(sched, sh);
    } else if (ev->due_ms > now.wall_ms) {
        due_scan_expect(sh, ev->due_ms);
    } else {
        struct backlog *b = backlog_activate(sched, sh, ev->site);
        if (b != NULL) {
            backlog_mark_recent(sched, b, ev->account);
        }
    }
}

void scheduler_take(struct scheduler *sched, void *call, struct slice request, struct scheduler_time now)
{
    sched->now = now;
    enum err e = relay_table_call(sched, call, request);
    if (e != OK) {
        sched->host.answer(sched->host.ctx, call, e, slice_str(""));
    }
}

void scheduler_done(struct scheduler *sched, uint32_t ticket, enum err status, struct slice result,
                    struct scheduler_time now)
{
    struct scheduler_shard *sh = &sched->shards[ticket / PROPOSAL_KINDS];
    enum proposal_kind kind = ticket % PROPOSAL_KINDS;
    sched->now = now;
    sh->proposing[kind] = false;
    host_check(sched, sh, status);
    if (kind == PROPOSAL_LEASE) {
        leasing_done(sched, sh, status, result);
    } else if (kind == PROPOSAL_WATCH) {
        lease_watch_done(sched, sh, status);
    }
}

/* --- what is due --- */

static enum err job_step(struct scheduler *sched, struct scheduler_shard *sh, const struct scheduler_job *job)
{
    struct store s;
    TRY(sched->host.snapshot(sched->host.ctx, sh->id, &s));
    return job->step(sched, sh, &s);
}

static uint64_t job_due_ms(const struct scheduler *sched, const struct scheduler_shard *sh,
                           const struct scheduler_job *job)
{
    return u64_max(sh->paused_until_ms, job->due_ms(sched, sh));
}

/* Returns when the next one is due. That is at once after any step, which may have found work for calls. */
static uint64_t shard_jobs_run(struct scheduler *sched, struct scheduler_shard *sh)
{
    uint64_t next_ms = SCHEDULER_NEVER;
    for (size_t i = 0; sh->term != 0 && i < sizeof(jobs) / sizeof(jobs[0]); i++) {
        uint64_t due_ms = job_due_ms(sched, sh, jobs[i]);
        if (due_ms <= sched->now.mono_ms) {
            host_check(sched, sh, job_step(sched, sh, jobs[i]));
        }
        next_ms = u64_min(next_ms, due_ms);
    }
    return next_ms;
}

static uint64_t shards_run(struct scheduler *sched)
{
    uint64_t next_ms = leasing_run(sched);
    uint64_t first = rng_below(&sched->rng, sched->n_shards); /* jobs of different shards share bounds */
    for (uint32_t i = 0; i < sched->n_shards; i++) {
        next_ms = u64_min(next_ms, shard_jobs_run(sched, &sched->shards[(first + i) % sched->n_shards]));
    }
    return next_ms;
}

uint64_t scheduler_run(struct scheduler *sched, struct scheduler_time now)
{
    sched->now = now;
    uint64_t next_ms = relay_table_run(sched);
    if (!sched->draining) {
        next_ms = u64_min(next_ms, shards_run(sched));
    }
    if (next_ms == SCHEDULER_NEVER) {
        return SCHEDULER_NEVER;
    }
    return u64_minus(next_ms, now.mono_ms);
}

bool scheduler_drain(struct scheduler *sched)
{
    sched->draining = true;
    for (uint32_t i = 0; i < sched->n_relays; i++) {
        if (sched->relays[i]->proposals > 0 || !list_empty(&sched->relays[i]->leased)) {
            return false;
        }
    }
    return true;
}
