/* Ends the leases of relays that are proven dead, without waiting for them to run out.
 *
 * Other relays have the proof (frontend/relay/relay_lock.h), and repeat it in their calls to every node. A relay's id
 * is never used again, so a call may come however late. The leases end by the same result as those of lease_watch.c.
 *
 * A relay is named only when its deliveries are committed (frontend/relay/relay_dead.h). QUEUE_DEAD_GRACE_MS is for its
 * other results, and lets a relay that was named by mistake learn of it. */
#include "proto/base/scope.h"
#include "proto/rpc/queue_lease.h"
#include "storage/scheduler/rows.h"
#include "storage/scheduler/scheduler_internal.h"

#define STEP_LEASES 4096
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

static enum err lease_check(struct scheduler *sched, struct scheduler_shard *sh, const struct store *s,
                            struct parcel_id id, struct result_list *results)
{
    struct parcel p;
    bool live;
    TRY(rows_account_live(s, id.account, &live));
    if (!live) {
        return OK; /* results are refused; an event tells when that ends */
    }
    TRY(store_required(parcel_get(s, id, &p)));
    const struct dead_relay *dead = dead_relay_find(sched, p.row.holder);
    if (dead == NULL || (parcel_is_source_mail(&p.row) && (dead->in_doubt & queue_lease_account_bit(id.account.v)))) {
        return OK;
    }
    if (sched->now.mono_ms < dead->lapse_ms) {
        dead_scan_expect(sh, dead->lapse_ms);
        return OK;
    }
    dead_scan_expect(sh, sched->now.mono_ms + RECHECK_MS);
    return lease_lapse(sched, sh, s, &p, results);
}

/* ERR_NOTFOUND: the scan is over. */
static enum err leases_check(struct scheduler *sched, struct scheduler_shard *sh, const struct store *s,
                             struct result_list *results)
{
    struct queue_index_entry *next = &sh->dead_scan.next;
    SCOPED(scan_close) struct scan index = {.c = NULL};
    const struct queue_index_entry from = *next;
    TRY(queue_index_open(&index, s));
    TRY(queue_index_seek(&index, &from, next));
    for (uint32_t i = 0; next->site == QUEUE_INDEX_SITE_LEASES; i++) {
        if (i == STEP_LEASES || results->op.n_results == QUEUE_BATCH_MAX) {
            return OK;
        }
        TRY(lease_check(sched, sh, s, next->id, results));
        TRY(queue_index_next(&index, next));
    }
    return ERR_NOTFOUND;
}

static enum err dead_scan_step(struct scheduler *sched, struct scheduler_shard *sh, const struct store *s)
{
    struct dead_scan *scan = &sh->dead_scan;
    struct result_list results;
    result_list_init(&results);
    if (!scan->scanning) {
        *scan = (struct dead_scan){.due_ms = SCHEDULER_NEVER, .next.site = QUEUE_INDEX_SITE_LEASES};
    }
    enum err e = leases_check(sched, sh, s, &results);
    scan->scanning = e != ERR_NOTFOUND;
    TRY(store_optional(e));
    if (results.op.n_results == 0) {
        return OK;
    }
    return host_propose(sched, sh, PROPOSAL_DEAD, &results.op.base);
}

static uint64_t dead_scan_due_ms(const struct scheduler *sched, const struct scheduler_shard *sh)
{
    if (sched->dead.by_id.count == 0 || sh->proposing[PROPOSAL_DEAD]) {
        return SCHEDULER_NEVER;
    }
    return sh->dead_scan.scanning ? 0 : sh->dead_scan.due_ms;
}

const struct scheduler_job dead_scan_job = {.due_ms = dead_scan_due_ms, .step = dead_scan_step};
