/* Uses the credit of the calls that wait: one OpQueueBegin for each shard that has work, in a random order. */
#include "proto/base/fault.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/base/plant.h"
#include "storage/scheduler/scheduler_internal.h"
#include "storage/scheduler/rows.h"
#include "storage/mailbox/pb.h"

/* Between two rounds. Parcels that come meanwhile share a lease. The first round after a pause begins at once. */
#define PAUSE_MS 2
#define STALL_MS 500
#define REFUSED_PAUSE_MS 20
#define SHARE_MIN 8       /* parcels of a shard or a site at a time, if there is credit: entries should not be tiny */
#define SITES_PER_ENTRY 4 /* where several wait, none fills more than a quarter of an entry */
#define UNKNOWN_FLAG_LEASE_DIVISOR 5 /* mail with a flag that its relay does not implement waits */
#define RESULT_ARENA_BYTES 4096

/* An OpQueueBegin that is being built. */
struct choice {
    struct scheduler *sched;
    struct scheduler_shard *shard;
    struct relay_state *relay;
    struct store store;
    uint32_t share; /* work items at most, except for further notices of a message */
    uint32_t n_items;
    uint32_t n_held;
    Pb__QueueRef held[PICK_HELD_MAX];
};

static uint32_t choice_space(const struct choice *c)
{
    return QUEUE_BATCH_MAX - c->n_items - c->n_held;
}

/* --- one site --- */

static enum err choose_parcel(struct choice *c, struct site_credit *credit, const struct parcel *p)
{
    TRY(work_item_add(&c->shard->leasing.items, &c->store, c->shard->id, p));
    c->n_items++;
    c->relay->used++;
    credit->used++;
    return OK;
}

static bool has_notices_of(const struct choice *c, struct parcel_id id)
{
    LIST_FOREACH (it, &c->shard->leasing.items) {
        const struct work_item *item = work_item_of(it);
        if (item->work.parcel->site == QUEUE_SITE_NOTICES && item->ref.account == id.account.v &&
            item->ref.email == id.email) {
            return true;
        }
    }
    return false;
}

/* All notices of a message, also those that are not due yet. Each says when the mail that still waits expires, for the
 * warning of a delay; 0 if none waits. ERR_NOTFOUND: no parcel of the account follows them. */
static enum err choose_notices(struct choice *c, struct site_credit *credit, struct parcel_id id)
{
    struct parcel p;
    uint64_t expires_ms = 0;
    if (has_notices_of(c, id)) {
        return OK;
    }
    for (id.number = 0; choice_space(c) > 0; id.number = p.id.number + 1) {
        TRY(parcel_next(&c->store, id, &p));
        if (p.id.email != id.email) {
            break;
        }
        if (!parcel_is_notice(&p.row)) { /* it has a lower number than its notices */
            expires_ms = p.row.expires_ms;
        } else if (p.row.state == PARCEL_READY || p.row.state == PARCEL_WAITING) {
            TRY(choose_parcel(c, credit, &p));
            work_item_of(c->shard->leasing.items.prev)->work.expires_ms = expires_ms;
        }
    }
    return OK;
}

static enum err choose_picked(struct choice *c, struct site_credit *credit, const struct picked *picked)
{
    struct parcel p;
    for (uint32_t i = 0; i < picked->n; i++) {
        TRY(store_required(parcel_get(&c->store, picked->parcels[i], &p)));
        if (parcel_is_notice(&p.row)) {
            TRY(store_optional(choose_notices(c, credit, p.id)));
        } else if (choice_space(c) > 0) {
            TRY(choose_parcel(c, credit, &p));
        }
    }
    for (uint32_t i = 0; i < picked->n_held && c->n_held < PICK_HELD_MAX && choice_space(c) > 0; i++) {
        TRY(store_required(parcel_get(&c->store, picked->held[i], &p)));
        c->held[c->n_held++] = rows_ref(&p);
    }
    return OK;
}

static uint32_t site_share(const struct choice *c, const struct site_credit *credit)
{
    uint32_t share = u32_min(u32_min(c->share - c->n_items, choice_space(c)), credit->granted - credit->used);
    if (run_queue_has_any(&c->relay->run_queues[c->shard->id.v])) {
        return u32_min(share, u32_max(SHARE_MIN, c->share / SITES_PER_ENTRY));
    }
    return share;
}

/* The backlog stays in its list unless it must wait for credit, or nothing is left of it. */
static enum err choose_of_site(struct choice *c, struct backlog *b)
{
    struct site_credit *credit;
    struct picked picked;
    TRY(credit_of_site(c->relay, b->site, &credit));
    if (credit->used >= credit->granted) {
        list_remove(&b->link);
        list_push_back(&credit->waiting, &b->link);
        return OK;
    }
    const struct pick_request request = {
        .site = b->site, .wall_ms = c->sched->now.wall_ms, .parcels = site_share(c, credit)};
    TRY(pick_parcels(&c->store, &request, &b->state, &picked));
    TRY(choose_picked(c, credit, &picked));
    if (!picked.more && picked.n_held == 0 && choice_space(c) > 0) {
        due_scan_expect(c->shard, picked.next_ms);
        backlog_free(c->sched, b);
    }
    return OK;
}

/* --- one shard --- */

/* A backlog is served once in an entry, since the snapshot would show its parcels again. It waits in `served`. */
static enum err choose_of_shard(struct choice *c, struct list *served)
{
    struct run_queue *queue = &c->relay->run_queues[c->shard->id.v];
    bool stopped;
    TRY(c->sched->host.snapshot(c->sched->host.ctx, c->shard->id, &c->store));
    TRY(rows_stopped(&c->store, &stopped));
    if (stopped) {
        backlog_free_all(c->sched, c->shard);
    }
    for (uint32_t i = 0;
         i < QUEUE_BATCH_MAX && run_queue_has_any(queue) && c->n_items < c->share && choice_space(c) > 0; i++) {
        struct backlog *b = run_queue_pop(queue);
        list_push_back(served, &b->link);
        TRY(choose_of_site(c, b));
    }
    return OK;
}

static void choice_propose(struct choice *c)
{
    struct leasing *l = &c->shard->leasing;
    Pb__OpQueueBegin op = PB__OP_QUEUE_BEGIN__INIT;
    Pb__QueueRef *refs[QUEUE_BATCH_MAX];
    op.holder = c->relay->id;
    op.lease_ms = c->relay->lease_ms;
    op.refs = refs;
    LIST_FOREACH (it, &l->items) {
        refs[op.n_refs++] = &work_item_of(it)->ref;
    }
    for (uint32_t i = 0; i < c->n_held; i++) {
        refs[op.n_refs++] = &c->held[i];
    }
    l->holder = c->relay;
    l->holder->proposals++;
    l->proposed_ms = c->sched->now.mono_ms;
    l->stalled = false;
    enum err e = host_propose(c->sched, c->shard, PROPOSAL_LEASE, &op.base);
    if (e != OK) {
        host_check(c->sched, c->shard, e);
        leasing_done(c->sched, c->shard, e, slice_str(""));
    }
}

static void shard_lease(struct scheduler *sched, struct scheduler_shard *sh, struct relay_state *relay, uint32_t share)
{
    struct choice c = {.sched = sched, .shard = sh, .relay = relay, .share = share};
    struct list served;
    list_init(&served);
    host_check(sched, sh, choose_of_shard(&c, &served)); /* what was chosen before a failure still goes */
    LIST_FOREACH_SAFE (it, &served) {
        backlog_enqueue(LIST_ENTRY(it, struct backlog, link), relay);
    }
    if (c.n_items + c.n_held > 0) {
        choice_propose(&c);
    }
    sched->lease_not_before_ms = sched->now.mono_ms + PAUSE_MS;
}

/* --- all shards --- */

static bool relay_wants_work(struct scheduler *sched, struct relay_state *relay)
{
    if (relay->call == NULL) {
        return false;
    }
    if (!relay->used_is_current) {
        credit_count(sched, relay);
    }
    return relay->used < relay->granted;
}

static uint64_t shard_has_work_ms(const struct scheduler_shard *sh, const struct relay_state *relay)
{
    if (!run_queue_has_any(&relay->run_queues[sh->id.v]) || sh->leasing.holder != NULL) {
        return SCHEDULER_NEVER;
    }
    return sh->paused_until_ms;
}

static void relay_fill(struct scheduler *sched, struct relay_state *relay)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < sched->n_shards; i++) {
        if (shard_has_work_ms(&sched->shards[i], relay) <= sched->now.mono_ms) {
            sched->order[n++] = i;
        }
    }
    for (; n > 0 && relay->used < relay->granted; n--) {
        uint64_t next = rng_below(&sched->rng, n);
        uint32_t credit = relay->granted - relay->used;
        shard_lease(sched, &sched->shards[sched->order[next]], relay, u32_min(credit, u32_max(SHARE_MIN, credit / n)));
        sched->order[next] = sched->order[n - 1];
    }
}

static void relays_fill(struct scheduler *sched)
{
    uint64_t first = rng_below(&sched->rng, sched->n_relays);
    for (uint32_t i = 0; i < sched->n_relays; i++) {
        struct relay_state *relay = sched->relays[(first + i) % sched->n_relays];
        if (relay_wants_work(sched, relay)) {
            relay_fill(sched, relay);
        }
    }
}

static uint64_t next_round_ms(struct scheduler *sched)
{
    uint64_t next_ms = SCHEDULER_NEVER;
    for (uint32_t i = 0; sched->n_backlogs > 0 && i < sched->n_relays; i++) {
        if (!relay_wants_work(sched, sched->relays[i])) {
            continue;
        }
        for (uint32_t k = 0; k < sched->n_shards; k++) {
            next_ms = u64_min(next_ms, shard_has_work_ms(&sched->shards[k], sched->relays[i]));
        }
    }
    return u64_max(next_ms, sched->lease_not_before_ms);
}

/* A shard that cannot commit must not keep a relay's credit from the others. Returns when to look again. */
static uint64_t stalls_check(struct scheduler *sched)
{
    uint64_t next_ms = SCHEDULER_NEVER;
    for (uint32_t i = 0; i < sched->n_shards; i++) {
        struct leasing *l = &sched->shards[i].leasing;
        if (l->holder == NULL || l->stalled) {
            continue;
        }
        if (l->proposed_ms + STALL_MS <= sched->now.mono_ms) {
            l->stalled = true;
            l->holder->used_is_current = false;
        } else {
            next_ms = u64_min(next_ms, l->proposed_ms + STALL_MS);
        }
    }
    return next_ms;
}

uint64_t leasing_run(struct scheduler *sched)
{
    if (sched->n_backlogs > 0 && sched->n_relays > 0 && sched->lease_not_before_ms <= sched->now.mono_ms) {
        relays_fill(sched);
    }
    uint64_t stall_ms = stalls_check(sched);
    return u64_min(stall_ms, next_round_ms(sched));
}

/* --- the entry's result --- */

/* Drops the work items that were not leased, and has their sites looked at again. */
static void items_settle(struct scheduler *sched, struct scheduler_shard *sh, struct slice taken)
{
    size_t i = 0;
    LIST_FOREACH_SAFE (it, &sh->leasing.items) {
        struct work_item *item = work_item_of(it);
        item->ref.attempt++;
        item->proposed_ms = sh->leasing.proposed_ms;
        if ((i < taken.n && taken.p[i++] != 0) || planted(PLANT_QUEUE_UNLEASED)) {
            continue;
        }
        if (sh->term != 0) {
            backlog_activate(sched, sh, item->work.parcel->site);
        }
        sh->paused_until_ms = u64_max(sh->paused_until_ms, sched->now.mono_ms + REFUSED_PAUSE_MS);
        work_item_free(item);
    }
}

/* Where a DSN goes matters to a notice only, so any relay may have the mail itself. */
static uint32_t flags_needed(const Pb__QueueWork *work)
{
    uint32_t needed = work->message->flags & QUEUE_FLAGS_MUST;
    if (work->parcel->action == PB__QUEUE_ACTION__ACTION_NONE) {
        return needed & ~QUEUE_FLAG_DSN_LEAVES;
    }
    return work->parcel->for_owner ? needed | QUEUE_FLAG_FOR_OWNER : needed;
}

static void items_hand_over(struct scheduler *sched, struct leasing *l)
{
    struct relay_state *relay = l->holder;
    if (sched->now.mono_ms - l->proposed_ms > relay->lease_ms / 2) { /* too little is left of the leases */
        batch_release(sched, relay, &l->items, 0);
    }
    LIST_FOREACH_SAFE (it, &l->items) {
        if ((flags_needed(&work_item_of(it)->work) & ~relay->known_flags) == 0) {
            work_item_move(work_item_of(it), &relay->leased);
        }
    }
    batch_release(sched, relay, &l->items, relay->lease_ms / UNKNOWN_FLAG_LEASE_DIVISOR);
}

void leasing_done(struct scheduler *sched, struct scheduler_shard *sh, enum err status, struct slice result)
{
    struct leasing *l = &sh->leasing;
    struct slice taken = slice_str("");
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, RESULT_ARENA_BYTES);
    if (status == OK && pb_unpack(&pb__op_queue_begin_result__descriptor, result, &arena, &m) == OK) {
        taken = pb_slice(((const Pb__OpQueueBeginResult *)m)->taken);
        fault_pass(FAULT_LEASE_AFTER);
    } else {
        orphan_scan_expect(sched, sh, 0); /* the entry may be committed all the same */
    }
    items_settle(sched, sh, taken);
    items_hand_over(sched, l);
    if (dead_relay_find(sched, l->holder->id) != NULL) { /* the scan may have come before this entry */
        dead_scan_expect(sh, 0);
    }
    l->holder->proposals--;
    l->holder->used_is_current = false;
    l->holder = NULL;
}
