/* Releases orphaned leases: those that were committed, but never reached their relay.
 *
 * A leader may fall between the commit and its answer, and the next one cannot tell which leases that has hit. Only the
 * relay can. So it is asked about all its leases of the shard, and names those that it does not hold. It has then
 * promised not to use them (proto/mail/queue_orphans.h). What is missed here runs out like any lease. */
#include "storage/scheduler/rows.h"
#include "storage/scheduler/scheduler_internal.h"

#define SCAN_AFTER_MS 1000 /* relays that come meanwhile share the scan */

void orphan_scan_expect(const struct scheduler *sched, struct scheduler_shard *sh, uint64_t relays_since_ms)
{
    struct orphan_scan *o = &sh->orphan_scan;
    o->scan.due_ms = u64_min(o->scan.due_ms, sched->now.mono_ms + SCAN_AFTER_MS);
    o->next_relays_since_ms = u64_min(o->next_relays_since_ms, relays_since_ms);
}

struct asking {
    struct scheduler *sched;
    struct scheduler_shard *shard;
};

/* Mail for a remote account must lapse, so that it is looked for at the source. */
static enum err lease_ask(void *ctx, const struct parcel *p)
{
    const struct asking *a = ctx;
    struct relay_state *relay = relay_find(a->sched, p->row.holder);
    const struct lease_question question = {.shard = a->shard->id.v, .ref = rows_ref(p)};
    if (relay == NULL || relay->known_since_ms < a->shard->orphan_scan.relays_since_ms ||
        parcel_is_source_mail(&p->row) || relay->questions.len == relay->questions.limit_bytes) {
        return OK;
    }
    return buf_append(&relay->questions, &question, sizeof(question));
}

static enum err orphan_scan_step(struct scheduler *sched, struct scheduler_shard *sh, const struct store *s)
{
    struct orphan_scan *o = &sh->orphan_scan;
    struct asking asking = {.sched = sched, .shard = sh};
    if (!o->scan.scanning) {
        o->relays_since_ms = o->next_relays_since_ms;
        o->next_relays_since_ms = SCHEDULER_NEVER;
    }
    return lease_scan_step(&o->scan, s, lease_ask, &asking);
}

static uint64_t orphan_scan_due_ms(const struct scheduler *sched, const struct scheduler_shard *sh)
{
    (void)sched;
    return lease_scan_due_ms(&sh->orphan_scan.scan);
}

const struct scheduler_job orphan_scan_job = {.due_ms = orphan_scan_due_ms, .step = orphan_scan_step};

void orphans_release(struct scheduler *sched, uint64_t holder, const Pb__QueueLeases *orphans)
{
    struct result_list results;
    if (orphans == NULL || orphans->n_refs == 0 || orphans->shard >= sched->n_shards) {
        return;
    }
    struct scheduler_shard *sh = &sched->shards[orphans->shard];
    if (sh->term == 0) {
        return; /* the next leader asks again */
    }
    result_list_init(&results);
    results.op.holder = holder;
    for (size_t i = 0; i < orphans->n_refs; i++) {
        result_list_add(&results, PB__QUEUE_RESULT__WHAT__RELEASE, *orphans->refs[i]);
    }
    host_check(sched, sh, host_propose(sched, sh, PROPOSAL_RELEASE, &results.op.base));
}
