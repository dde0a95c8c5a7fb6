/* Ends the leases of relays that have fallen silent.
 *
 * Wall clocks differ, and a leader may believe that it leads while no relay can reach it. So neither a lease's end
 * nor the time of leading decides. The leader looks at the shard's leases in rounds. Each round commits an entry, and
 * the next one begins after a pause from that commit. A lease lapses when it has stayed the same for pauses that add up
 * to its length: by then its relay has stopped sending (proto/mail/queue_lease.h), and could have committed a result
 * all along.
 *
 * A pod that Kubernetes holds for dead may still run. So its leases lapse in the same way, but after
 * QUEUE_POD_LEASE_MS: a relay in a pod sends no final dot for a lease that has stayed the same for a third of that. */
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/base/plant.h"
#include "proto/mail/queue_lease.h"
#include "storage/scheduler/scheduler_internal.h"
#include "storage/scheduler/rows.h"
#include "storage/queue/queued.h"

#define ROUNDS_PER_LEASE 8
#define WATCHED_MAX 16384 /* of a shard: the leases that end first */
#define SUSPECT_SILENT 3
#define SUSPECT_DOUBLINGS_MAX 5
#define ARENA_BYTES ((size_t)128 * 1024)

struct watched_lease {
    struct queue_index_entry entry; /* a renewal changes its due time */
    uint32_t attempt;
    uint64_t silent_ms;
};

struct round {
    struct scheduler *sched;
    struct scheduler_shard *shard;
    const struct store *store;
    struct buf *seen;  /* struct watched */
    size_t compared;   /* leases of the round before */
    uint32_t lease_ms; /* the shortest */
    struct result_list results;
};

void lease_watch_restart(struct scheduler_shard *sh)
{
    mem_free(sh->watch.leases);
    sh->watch = (struct lease_watch){.round_ms = 0};
}

static uint32_t round_pause_ms(const struct scheduler *sched, uint32_t lease_ms)
{
    if (sched->host.ask_pod != NULL) {
        return u32_min(lease_ms, QUEUE_POD_LEASE_MS) / ROUNDS_PER_LEASE;
    }
    return lease_ms / ROUNDS_PER_LEASE;
}

void lease_watch_expect(const struct scheduler *sched, struct scheduler_shard *sh)
{
    if (sh->watch.round_ms == SCHEDULER_NEVER) {
        sh->watch.round_ms = sched->now.mono_ms + round_pause_ms(sched, sched->lease_ms);
    }
}

/* A message that kills its relay must not kill one relay after the other. The delay is random, so that the other
 * parcels of the same relay do not meet it again. */
static enum err suspect_delay(struct scheduler *sched, struct shard_id shard, const struct store *s,
                              const struct parcel *p, uint32_t *out_ms)
{
    const struct scheduler_host *host = &sched->host;
    struct queued_row row;
    Pb__QueueMessage *message;
    Pb__QueueParcel *content;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(store_required(queued_get(s, p->id.account, p->id.email, &arena, &row, &message)));
    TRY(parcel_unpack(p, &arena, &content));
    uint64_t least_ms = (uint64_t)p->row.lease_ms
                        << u32_min(p->row.silent - (uint32_t)SUSPECT_SILENT, SUSPECT_DOUBLINGS_MAX);
    *out_ms = (uint32_t)u64_min(least_ms + rng_below(&sched->rng, least_ms + 1), UINT32_MAX);
    const struct scheduler_suspect suspect = {
        .shard = shard, .id = message->id, .domain = content->domain, .silent = p->row.silent, .wait_ms = *out_ms};
    if (host->suspect != NULL) {
        host->suspect(host->ctx, &suspect);
    }
    return OK;
}

enum err lease_lapse(struct scheduler *sched, const struct scheduler_shard *sh, const struct store *s,
                     const struct parcel *p, struct result_list *results)
{
    Pb__QueueResult *result = result_list_add(results, PB__QUEUE_RESULT__WHAT__LAPSED, rows_ref(p));
    result->due_ms = p->row.due_ms;
    if (p->row.silent < SUSPECT_SILENT) {
        return OK;
    }
    return suspect_delay(sched, sh->id, s, p, &result->retry_ms);
}

/* How long this very lease has been watched. Leases come in the order of the index. */
static uint64_t lease_silent_ms(struct round *r, const struct watched_lease *lease)
{
    const struct lease_watch *w = &r->shard->watch;
    while (r->compared < w->n && rows_before(&w->leases[r->compared].entry, &lease->entry)) {
        r->compared++;
    }
    if (r->compared == w->n) {
        return 0;
    }
    const struct watched_lease *before = &w->leases[r->compared];
    if (rows_before(&lease->entry, &before->entry) || before->attempt != lease->attempt) {
        return 0;
    }
    return before->silent_ms + w->pause_ms;
}

/* Kubernetes is asked from half of the time on, so that its answer is there at the end. */
static bool has_lapsed(struct scheduler *sched, const struct parcel_row *row, uint64_t silent_ms)
{
    if (silent_ms >= row->lease_ms) {
        return true;
    }
    if (sched->host.ask_pod == NULL || silent_ms < QUEUE_POD_LEASE_MS / 2) {
        return false;
    }
    return relay_hosts_pod_is_dead(sched, row->holder) && silent_ms >= QUEUE_POD_LEASE_MS;
}

static enum err watch_lease_check(struct round *r, const struct queue_index_entry *e)
{
    struct parcel p;
    bool live;
    TRY(rows_account_live(r->store, e->id.account, &live));
    if (!live) {
        return OK; /* results are refused; an event tells when that ends */
    }
    TRY(store_required(parcel_get(r->store, e->id, &p)));
    struct watched_lease lease = {.entry = *e, .attempt = p.row.attempt};
    lease.silent_ms = lease_silent_ms(r, &lease);
    if (planted(PLANT_QUEUE_WALL_CLOCK) && p.row.due_ms <= r->sched->now.wall_ms) {
        lease.silent_ms = p.row.lease_ms;
    }
    r->lease_ms = u32_min(r->lease_ms, u32_max(p.row.lease_ms, SCHEDULER_LEASE_MS_MIN));
    if (has_lapsed(r->sched, &p.row, lease.silent_ms) && r->results.op.n_results < QUEUE_BATCH_MAX) {
        return lease_lapse(r->sched, r->shard, r->store, &p, &r->results);
    }
    return buf_append(r->seen, &lease, sizeof(lease));
}

/* ERR_NOTFOUND: the index has ended. */
static enum err leases_check(struct round *r)
{
    const struct queue_index_entry first = {.site = QUEUE_INDEX_SITE_LEASES};
    SCOPED(scan_close) struct scan index = {.c = NULL};
    struct queue_index_entry e;
    TRY(queue_index_open(&index, r->store));
    TRY(queue_index_seek(&index, &first, &e));
    while (e.site == QUEUE_INDEX_SITE_LEASES && r->seen->len < r->seen->limit_bytes) {
        TRY(watch_lease_check(r, &e));
        TRY(queue_index_next(&index, &e));
    }
    return OK;
}

static enum err round_run(struct round *r)
{
    struct lease_watch *w = &r->shard->watch;
    TRY(store_optional(leases_check(r)));
    lease_watch_restart(r->shard);
    if (r->seen->len == 0 && r->results.op.n_results == 0) {
        w->round_ms = SCHEDULER_NEVER;
        return OK;
    }
    TRY(host_propose(r->sched, r->shard, PROPOSAL_WATCH, &r->results.op.base));
    w->leases = mem_dup(buf_slice(r->seen).p, r->seen->len);
    TRY_ALLOC(w->leases);
    w->n = r->seen->len / sizeof(struct watched_lease);
    w->deadline_ms = r->sched->now.mono_ms + r->lease_ms / 2;
    if (r->results.op.n_results < QUEUE_BATCH_MAX) { /* else more may have lapsed */
        w->pause_ms = round_pause_ms(r->sched, r->lease_ms) + 1;
    }
    return OK;
}

static enum err lease_watch_step(struct scheduler *sched, struct scheduler_shard *sh, const struct store *s)
{
    SCOPED_BUF(seen, WATCHED_MAX * sizeof(struct watched_lease));
    struct round r = {.sched = sched, .shard = sh, .store = s, .seen = &seen, .lease_ms = UINT32_MAX};
    result_list_init(&r.results);
    if (sched->now.mono_ms > sh->watch.deadline_ms) { /* the shard or this node has stood still */
        lease_watch_restart(sh);
    }
    return round_run(&r);
}

void lease_watch_done(const struct scheduler *sched, struct scheduler_shard *sh, enum err status)
{
    if (status != OK) {
        lease_watch_restart(sh);
    }
    sh->watch.round_ms = sched->now.mono_ms + sh->watch.pause_ms;
    if (planted(PLANT_QUEUE_WALL_CLOCK) && sched->now.mono_ms > sh->watch.deadline_ms) {
        sh->watch.round_ms = sched->now.mono_ms;
    }
}

static uint64_t lease_watch_due_ms(const struct scheduler *sched, const struct scheduler_shard *sh)
{
    (void)sched;
    if (sh->proposing[PROPOSAL_WATCH]) {
        return SCHEDULER_NEVER;
    }
    return sh->watch.round_ms;
}

const struct scheduler_job lease_watch_job = {.due_ms = lease_watch_due_ms, .step = lease_watch_step};
