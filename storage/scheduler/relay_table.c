/* The relays that call this node, and which of them may own sites. */
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/queue_lease.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/scheduler/scheduler_internal.h"
#include "storage/mailbox/pb.h"

#define REQUEST_ARENA_BYTES ((size_t)4 << 20)
/* A relay loses its sites after these fractions of its lease, but not within TIMEOUT_MS_MIN. */
#define SILENT_LEASE_DIVISOR 30 /* without a call */
#define FULL_LEASE_DIVISOR 10   /* without credit */
#define TIMEOUT_MS_MIN 1000

static enum err relay_new(struct scheduler *sched, uint64_t id, struct relay_state **out)
{
    if (sched->n_relays == RELAYS_MAX) {
        return ERR_LIMIT;
    }
    struct relay_state *relay = mem_sparse(1, sizeof(*relay) + (SHARDS_MAX + 1) * sizeof(relay->run_queues[0]));
    TRY_ALLOC(relay);
    relay->id = id;
    relay->known_since_ms = sched->now.mono_ms;
    relay->full_since_ms = SCHEDULER_NEVER;
    hmap_init(&relay->credit_by_site);
    list_init(&relay->leased);
    list_init(&relay->sent);
    buf_init(&relay->questions, QUESTIONS_MAX * sizeof(struct lease_question));
    for (uint32_t i = 0; i < sched->n_shards; i++) {
        run_queue_init(&relay->run_queues[i]);
        orphan_scan_expect(sched, &sched->shards[i], relay->known_since_ms);
    }
    sched->relays[sched->n_relays++] = relay;
    *out = relay;
    return OK;
}

/* It owns no backlog. The last one takes its place. */
static void relay_free(struct scheduler *sched, uint32_t i)
{
    struct relay_state *relay = sched->relays[i];
    if (relay->call != NULL) {
        sched->host.answer(sched->host.ctx, relay->call, ERR_UNAVAILABLE, slice_str(""));
    }
    work_item_free_all(&relay->leased);
    work_item_free_all(&relay->sent);
    buf_fini(&relay->questions);
    credit_free(relay);
    mem_sparse_free(relay);
    sched->relays[i] = sched->relays[--sched->n_relays];
}

void relay_table_free(struct scheduler *sched)
{
    while (sched->n_relays > 0) {
        relay_free(sched, 0);
    }
}

/* --- calls --- */

static void relay_called(struct scheduler *sched, struct relay_state *relay, const Pb__ReadQueueTake *take)
{
    sched->lease_ms = take->lease_ms;
    relay->lease_ms = take->lease_ms;
    relay->known_flags = take->known_flags;
    relay->leaving = take->leaving;
    relay->local_only = take->local_only;
    relay->last_batch = take->last_batch;
    relay->called_ms = sched->now.mono_ms;
    relay->answer_ms = relay->called_ms + u32_min(take->wait_ms, queue_lease_wait_ms(relay->lease_ms));
    relay->full_since_ms = take->credit > 0 ? SCHEDULER_NEVER : u64_min(relay->full_since_ms, relay->called_ms);
    if (relay->last_batch == relay->batch) {
        batch_acknowledged(relay);
    }
    orphans_release(sched, relay->id, take->orphans);
}

/* A dead relay loses its sites at once, and its last call gets no work. */
static enum err relay_died(struct scheduler *sched, const Pb__QueueDeadRelay *told)
{
    if (dead_relay_find(sched, told->relay) != NULL) {
        return OK;
    }
    TRY(dead_relay_add(sched, told));
    struct relay_state *relay = relay_find(sched, told->relay);
    if (relay == NULL) {
        return OK;
    }
    relay->leaving = true;
    work_item_free_all(&relay->sent);
    if (relay->call != NULL) {
        batch_answer_empty(sched, relay);
    }
    return OK;
}

enum err relay_table_call(struct scheduler *sched, void *call, struct slice request)
{
    ProtobufCMessage *message;
    SCOPED_ARENA(arena, REQUEST_ARENA_BYTES);
    TRY(pb_unpack(&pb__read_queue_take__descriptor, request, &arena, &message));
    const Pb__ReadQueueTake *take = (const Pb__ReadQueueTake *)message;
    if (take->relay == 0 || take->lease_ms < SCHEDULER_LEASE_MS_MIN || take->n_dead > QUEUE_DEAD_RELAYS_MAX ||
        (take->orphans != NULL && take->orphans->n_refs > QUEUE_BATCH_MAX)) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < take->n_dead; i++) {
        TRY(relay_died(sched, take->dead[i]));
    }
    if (dead_relay_find(sched, take->relay) != NULL) { /* if it lives after all, it takes a new id */
        return ERR_STALE;
    }
    TRY(relay_hosts_called(sched, take));
    struct relay_state *relay = relay_find(sched, take->relay);
    if (relay == NULL && take->local_only &&
        sched->n_relays >= RELAYS_MAX / 2) { /* relays that send must find a place */
        return ERR_LIMIT;
    }
    if (relay == NULL) {
        TRY(relay_new(sched, take->relay, &relay));
    }
    if (relay->call != NULL) {
        batch_answer_empty(sched, relay);
    }
    TRY(credit_grant(relay, take));
    relay_called(sched, relay, take);
    relay->call = call;
    return OK;
}

/* An operator cannot tell which final dots the relay has sent to sources, so all its mail for remote accounts waits. */
static enum err relay_declare_dead(struct scheduler *sched, uint64_t id)
{
    Pb__QueueDeadRelay dead = PB__QUEUE_DEAD_RELAY__INIT;
    if (relay_hosts_is_heard(sched, id)) {
        return OK;
    }
    dead.relay = id;
    dead.in_doubt = UINT64_MAX;
    return relay_died(sched, &dead);
}

enum err scheduler_relays(struct scheduler *sched, struct slice request, struct scheduler_time now, struct buf *out)
{
    ProtobufCMessage *message;
    SCOPED_ARENA(arena, REQUEST_ARENA_BYTES);
    sched->now = now;
    TRY(pb_unpack(&pb__read_queue_relays__descriptor, request, &arena, &message));
    const Pb__ReadQueueRelays *req = (const Pb__ReadQueueRelays *)message;
    if (req->n_dead > QUEUE_DEAD_RELAYS_MAX) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < req->n_dead; i++) {
        TRY(relay_declare_dead(sched, req->dead[i]));
    }
    return relay_hosts_pack(sched, req->host, QUEUE_DEAD_RELAYS_MAX, out);
}

/* --- owners --- */

static uint64_t may_own_until_ms(const struct scheduler *sched, const struct relay_state *relay)
{
    uint64_t until_ms = SCHEDULER_NEVER;
    if (relay->leaving || sched->draining) {
        return 0;
    }
    if (relay->call == NULL) {
        until_ms = relay->answer_ms + u32_max(TIMEOUT_MS_MIN, relay->lease_ms / SILENT_LEASE_DIVISOR);
    }
    if (relay->full_since_ms != SCHEDULER_NEVER) {
        until_ms =
            u64_min(until_ms, relay->full_since_ms + u32_max(TIMEOUT_MS_MIN, relay->lease_ms / FULL_LEASE_DIVISOR));
    }
    return until_ms;
}

static void owners_update(struct scheduler *sched)
{
    bool changed = false;
    sched->n_owners = sched->n_owners_local = 0;
    for (uint32_t i = 0; i < sched->n_relays; i++) {
        struct relay_state *relay = sched->relays[i];
        bool may_own_sites = sched->now.mono_ms < may_own_until_ms(sched, relay);
        changed = changed || may_own_sites != relay->may_own_sites;
        relay->may_own_sites = may_own_sites;
        if (may_own_sites && relay->local_only) {
            sched->owners_local[sched->n_owners_local++] = relay->id;
        } else if (may_own_sites) {
            sched->owners[sched->n_owners++] = relay->id;
        }
    }
    if (changed) {
        backlog_requeue_all(sched);
    }
}

/* --- answers --- */

/* A relay that is gone is remembered while its last batch is of any use. */
static uint64_t kept_until_ms(const struct relay_state *relay)
{
    if (relay->may_own_sites || relay->call != NULL || relay->proposals > 0) {
        return SCHEDULER_NEVER;
    }
    if (list_empty(&relay->sent)) {
        return relay->answer_ms + u32_max(TIMEOUT_MS_MIN, relay->lease_ms / SILENT_LEASE_DIVISOR);
    }
    return relay->answer_ms + relay->lease_ms;
}

/* Returns when it is due again. */
static uint64_t relay_serve(struct scheduler *sched, struct relay_state *relay)
{
    if (!relay->may_own_sites) {
        batch_release(sched, relay, &relay->leased, 0);
    }
    if (relay->call != NULL && u64_min(batch_ready_ms(relay), relay->answer_ms) <= sched->now.mono_ms) {
        batch_answer(sched, relay);
    }
    uint64_t next_ms = relay->may_own_sites ? may_own_until_ms(sched, relay) : kept_until_ms(relay);
    if (relay->call != NULL) {
        return u64_min(next_ms, u64_min(batch_ready_ms(relay), relay->answer_ms));
    }
    return next_ms;
}

uint64_t relay_table_run(struct scheduler *sched)
{
    uint64_t next_ms = SCHEDULER_NEVER;
    owners_update(sched);
    for (uint32_t i = sched->n_relays; i-- > 0;) {
        next_ms = u64_min(next_ms, relay_serve(sched, sched->relays[i]));
        if (kept_until_ms(sched->relays[i]) <= sched->now.mono_ms) {
            relay_free(sched, i);
        }
    }
    return next_ms;
}
