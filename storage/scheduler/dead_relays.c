/* Ends the leases of relays that are proven dead, without waiting for them to run out.
 *
 * Other relays have the proof (frontend/relay/state/relay_lock.h), and repeat it in their calls to every node. An
 * operator's word counts the same (scheduler_relays). A relay's id is never used again, so a call may come however
 * late. The leases end by the same result as those of lease_watch.c.
 *
 * A relay is named only when its deliveries are committed (frontend/relay/relay_dead.h). QUEUE_DEAD_GRACE_MS is for its
 * other results, and lets a relay that was named by mistake learn of it. */
#include "proto/mail/queue_lease.h"
#include "storage/scheduler/scheduler_internal.h"

#define RECHECK_MS 250 /* a proposal may fail, or lose against a last renewal */

const struct dead_relay *dead_relay_find(const struct scheduler *sched, uint64_t id)
{
    struct hmap_node *found = hmap_first(&sched->dead.by_id, id);
    return found == NULL ? NULL : HMAP_ENTRY(found, struct dead_relay, node);
}

enum err dead_relay_add(struct scheduler *sched, const Pb__QueueDeadRelay *told)
{
    struct dead_relays *all = &sched->dead;
    struct dead_relay *dead = &all->ring[all->next];
    if (all->by_id.count == DEAD_RELAYS_MAX) {
        hmap_remove(&all->by_id, &dead->node);
    }
    TRY(hmap_insert(&all->by_id, &dead->node, told->relay));
    all->next = (all->next + 1) % DEAD_RELAYS_MAX;
    dead->in_doubt = told->in_doubt;
    dead->lapse_ms = sched->now.mono_ms + QUEUE_DEAD_GRACE_MS;
    for (uint32_t i = 0; i < sched->n_shards; i++) {
        dead_scan_expect(&sched->shards[i], dead->lapse_ms);
    }
    return OK;
}

struct lapsing {
    struct scheduler *sched;
    struct scheduler_shard *shard;
    const struct store *store;
    struct result_list results;
};

static enum err lease_check(void *ctx, const struct parcel *p)
{
    struct lapsing *l = ctx;
    const struct dead_relay *dead = dead_relay_find(l->sched, p->row.holder);
    if (dead == NULL ||
        (parcel_is_source_mail(&p->row) && (dead->in_doubt & queue_lease_account_bit(p->id.account.v)))) {
        return OK;
    }
    if (l->sched->now.mono_ms < dead->lapse_ms) {
        dead_scan_expect(l->shard, dead->lapse_ms);
        return OK;
    }
    if (l->results.op.n_results == QUEUE_BATCH_MAX) {
        return ERR_LIMIT;
    }
    dead_scan_expect(l->shard, l->sched->now.mono_ms + RECHECK_MS);
    return lease_lapse(l->sched, l->shard, l->store, p, &l->results);
}

static enum err dead_scan_step(struct scheduler *sched, struct scheduler_shard *sh, const struct store *s)
{
    struct lapsing l = {.sched = sched, .shard = sh, .store = s};
    result_list_init(&l.results);
    TRY(lease_scan_step(&sh->dead_scan, s, lease_check, &l));
    if (l.results.op.n_results == 0) {
        return OK;
    }
    return host_propose(sched, sh, PROPOSAL_DEAD, &l.results.op.base);
}

static uint64_t dead_scan_due_ms(const struct scheduler *sched, const struct scheduler_shard *sh)
{
    if (sched->dead.by_id.count == 0 || sh->proposing[PROPOSAL_DEAD]) {
        return SCHEDULER_NEVER;
    }
    return lease_scan_due_ms(&sh->dead_scan);
}

const struct scheduler_job dead_scan_job = {.due_ms = dead_scan_due_ms, .step = dead_scan_step};
