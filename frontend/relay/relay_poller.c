#include "frontend/relay/relay_poller.h"

#include "frontend/backend/backend_node.h"
#include "frontend/net/fiber.h"
#include "frontend/relay/relay_id.h"
#include "frontend/relay/relay_intake.h"
#include "frontend/relay/state/relay_metrics.h"
#include "frontend/relay/state/relay_ownership.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define CALL_ARENA_BYTES (8u << 20)
#define ANSWER_MS 5000 /* beyond the time that the node may wait */
#define LEAVE_MS 1000
#define LEAVE_CALLS_MAX 4
#define SHORT_WAIT_MS_MIN 5
#define SHORT_WAIT_MS_MAX 250
#define FULL_WAIT_MS 20
#define LARGE_GRANTS_MAX 16
#define SMALL_GRANT 8
#define BUSY_MS 2000 /* after a node's last parcel */
#define NAMED_SITES_MAX 4096

struct relay_poller {
    struct hmap_node by_node;
    struct relay *relay;
    struct fiber *fiber;
    bool running;
    bool interrupted; /* the open call is outdated */
    bool answers;     /* the last call succeeded */
    uint64_t node;
    uint64_t last_batch;
    uint64_t worked_ms;       /* when a batch last had parcels */
    struct buf owners;        /* see relay_ownership.h */
    enum err failure;         /* of the last call */
    Pb__QueueLeases *orphans; /* for the next call; NULL: none */
    struct arena orphans_arena;
};

/* --- credit --- */

/* A site that is nearly full gets none, so that parcels come in batches. Rerouted parcels use no credit: a
 * newsletter to thousands of domains would otherwise shut out the mail that is queued under the site. */
static uint32_t site_credit(const struct relay_site *s)
{
    uint32_t wanted = relay_site_backlog_wanted(s);
    uint32_t taken = s->backlog - s->rerouted;
    if (taken >= wanted - wanted / 4) {
        return 0;
    }
    return wanted - taken;
}

/* The node does not learn that a full site has credit again until the next call. The longer the site has
 * stood still, the later that call comes. */
static uint32_t site_recheck_ms(const struct relay_site *s)
{
    uint64_t still_ms = relay_mono_ms(s->relay) - s->used_ms;
    return (uint32_t)u64_min(u64_max(still_ms, SHORT_WAIT_MS_MIN), SHORT_WAIT_MS_MAX);
}

static enum err grant_credit(struct relay *r, struct arena *arena, Pb__ReadQueueTake *take)
{
    take->credit = relay_parcels_credit(r);
    take->wait_ms = queue_lease_wait_ms(r->config.lease_ms);
    if (take->credit == 0) {
        take->wait_ms = FULL_WAIT_MS;
        return OK;
    }
    if (relay_is_in_pod(r)) { /* so that the usual parcel needs no renewal before its final dot */
        take->wait_ms = u32_min(take->wait_ms, QUEUE_POD_DOT_MS / 2);
    }
    size_t most = size_min(r->sites.count - r->n_idle_sites, NAMED_SITES_MAX);
    Pb__QueueCredit *credits = arena_alloc(arena, most * sizeof(*credits));
    take->sites = arena_alloc(arena, most * sizeof(Pb__QueueCredit *));
    if (credits == NULL || take->sites == NULL) {
        return ERR_NOMEM;
    }
    LIST_FOREACH (it, &r->active_sites) {
        const struct relay_site *s = LIST_ENTRY(it, struct relay_site, node);
        uint32_t credit = site_credit(s);
        if (credit == QUEUE_SITE_CREDIT || take->n_sites == most) {
            continue;
        }
        if (credit == 0) {
            take->wait_ms = u32_min(take->wait_ms, site_recheck_ms(s));
        }
        pb__queue_credit__init(credits);
        credits->site = s->id;
        credits->credit = credit;
        take->sites[take->n_sites++] = credits++;
    }
    return OK;
}

/* All nodes may answer at once, so only a few open calls grant the full credit: first those to nodes that have
 * had work. The nodes without work get about one call a millisecond between them. True: this call grants it. */
static bool limit_grant(const struct relay_poller *p, Pb__ReadQueueTake *take)
{
    const struct relay *r = p->relay;
    if (r->n_polling <= LARGE_GRANTS_MAX) {
        return false;
    }
    uint64_t idle_ms = relay_mono_ms(r) - p->worked_ms;
    uint64_t least_ms = u64_min(take->credit == 0 ? UINT64_MAX : idle_ms, r->n_polling);
    take->wait_ms = u32_max(take->wait_ms, (uint32_t)u64_min(least_ms, queue_lease_wait_ms(r->config.lease_ms)));
    if (idle_ms >= BUSY_MS || r->n_large_grants == LARGE_GRANTS_MAX) {
        take->credit = u32_min(take->credit, SMALL_GRANT);
        return false;
    }
    take->wait_ms = u32_min(take->wait_ms, BUSY_MS);
    return true;
}

/* --- calls --- */

/* Its deliveries are committed first: see relay_dead.h. The file of another boot may have come with the copy of a disk,
 * whose relay runs on. That does no harm if the only store is on the same disk: the copy then has a queue of its own.
 */
static bool may_name(const struct relay *r, const struct relay_dead *dead)
{
    return dead->n_deliveries == 0 && (!dead->other_boot || (r->config.lock_dir_in_store && r->n_nodes == 1));
}

static enum err name_dead(const struct relay *r, struct arena *arena, Pb__ReadQueueTake *take)
{
    const struct relay_lock_dir *dir = r->lock_dir;
    if (dir == NULL || dir->n_dead == 0) {
        return OK;
    }
    Pb__QueueDeadRelay *named = arena_alloc(arena, dir->n_dead * sizeof(*named));
    take->dead = arena_alloc(arena, dir->n_dead * sizeof(Pb__QueueDeadRelay *));
    if (named == NULL || take->dead == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < dir->n_dead; i++) {
        if (may_name(r, &dir->dead[i])) {
            pb__queue_dead_relay__init(named);
            named->relay = dir->dead[i].id;
            named->in_doubt = dir->dead[i].in_doubt;
            take->dead[take->n_dead++] = named++;
        }
    }
    return OK;
}

static enum err answer_questions(struct relay_poller *p, const Pb__QueueLeases *questioned)
{
    ProtobufCMessage *copy;
    TRY(backend_message_copy(&questioned->base, &p->orphans_arena, &copy));
    p->orphans = (Pb__QueueLeases *)copy;
    relay_intake_keep_orphans(p->relay, p->orphans);
    return OK;
}

static enum err accept_batch(struct relay_poller *p, const Pb__ReadQueueTakeResult *answer, uint64_t holder,
                             uint64_t asked_ms)
{
    buf_reset(&p->owners);
    TRY(buf_append(&p->owners, answer->site_owners, answer->n_site_owners * sizeof(uint64_t)));
    if (answer->batch == p->last_batch) {
        return OK;
    }
    if (answer->questioned != NULL) {
        TRY(answer_questions(p, answer->questioned));
    }
    p->last_batch = answer->batch;
    if (answer->n_work > 0) {
        p->worked_ms = relay_mono_ms(p->relay);
    }
    for (size_t i = 0; i < answer->n_work; i++) {
        enum err e = relay_intake_accept(p->relay, &p->owners, answer->work[i], holder, asked_ms);
        if (e != OK) {
            log_error("relay.take",
                      "the relay cannot start delivering a queue entry that it fetched from storage; the entry is "
                      "retried when its lease expires",
                      LOG_U64("node", p->node), LOG_ERR(e));
        }
    }
    return OK;
}

static enum err take_once(struct relay_poller *p, bool leaving)
{
    struct relay *r = p->relay;
    SCOPED_ARENA(arena, CALL_ARENA_BYTES);
    const Pb__ReadQueueTakeResult *result = NULL;
    SCOPED_REPLY(reply);
    Pb__ReadQueueTake take = PB__READ_QUEUE_TAKE__INIT;
    struct backend_node_request request = {
        .node = p->node, .call = rpc_queue_take(&take, &result), .timeout_ms = LEAVE_MS};
    Pb__QueueRelayHost host = PB__QUEUE_RELAY_HOST__INIT;
    host.name = r->config.host.name;
    host.pod_uid = r->config.host.pod_uid;
    host.pod_namespace = r->config.host.pod_namespace;
    take.host = &host;
    take.relay = r->id;
    take.last_batch = p->last_batch;
    take.orphans = p->orphans;
    take.leaving = leaving;
    take.local_only = r->config.router == NULL;
    take.known_flags = QUEUE_FLAG_REQUIRETLS | QUEUE_FLAG_DSN_LEAVES | QUEUE_FLAG_LOCAL | QUEUE_FLAG_LIST |
                       QUEUE_FLAG_WARNING | QUEUE_FLAG_FOR_OWNER | QUEUE_FLAG_REMOTE | QUEUE_FLAG_MX |
                       QUEUE_FLAG_JOURNAL;
    take.lease_ms = r->config.lease_ms;
    TRY(name_dead(r, &arena, &take));
    bool large = false;
    if (!leaving) {
        TRY(grant_credit(r, &arena, &take));
        large = limit_grant(p, &take);
        if (!p->answers) { /* to know at once that it does */
            take.wait_ms = 0;
        }
        request.timeout_ms = take.wait_ms + ANSWER_MS;
        p->interrupted = false;
        request.cancel = &p->interrupted;
    }
    uint64_t asked_ms = relay_mono_ms(r);
    r->n_large_grants += large;
    enum err e = backend_node_call(r->config.backend, &request, &arena, &reply);
    r->n_large_grants -= large;
    if (e == ERR_STALE && take.relay == r->id) { /* other nodes may say it too */
        relay_id_change(r, p->node);
    }
    TRY(e);
    p->orphans = NULL;
    arena_reset(&p->orphans_arena);
    return accept_batch(p, result, take.relay, asked_ms);
}

static void set_answers(struct relay_poller *p, bool answers)
{
    relay_metrics_count_nodes(answers - p->answers);
    p->answers = answers;
}

static void poll_once(struct relay_poller *p)
{
    struct relay *r = p->relay;
    bool withdrawn = relay_ownership_is_withdrawn(r, &p->owners);
    enum err e = take_once(p, withdrawn);
    if (e != OK && p->interrupted && !withdrawn) {
        p->interrupted = false;
        return;
    }
    set_answers(p, e == OK);
    /* Nodes come and go, which the map logs. relay_id_change has logged ERR_STALE. */
    bool usual = p->answers || e == ERR_UNAVAILABLE || e == ERR_CLOSED || e == ERR_NOTFOUND || e == ERR_STALE;
    if (!usual && e != p->failure) {
        log_warn("relay.take", "cannot fetch queued mail from a storage node", LOG_U64("node", p->node), LOG_ERR(e));
    }
    p->failure = e;
    if ((withdrawn || !p->answers) && !r->draining) {
        relay_wait(&r->sleepers, relay_tick_ms(r));
    }
}

/* Hands the sites over to the other relays. A batch that was on its way arrives here, and is released. */
static void leave_node(struct relay_poller *p)
{
    for (unsigned i = 0; i < LEAVE_CALLS_MAX; i++) {
        uint64_t before = p->last_batch;
        if (take_once(p, true) != OK || p->last_batch == before) {
            return;
        }
    }
}

static void poller_main(void *arg)
{
    struct relay_poller *p = arg;
    p->fiber = fiber_self();
    p->failure = OK;
    p->relay->n_polling++;
    while (!p->relay->draining && p->failure != ERR_NOTFOUND) {
        poll_once(p);
    }
    leave_node(p);
    set_answers(p, false);
    p->relay->n_polling--;
    p->fiber = NULL;
    p->running = false;
}

/* A node that comes back finds its poller again, which knows the last batch. NULL: there is no memory. */
static struct relay_poller *poller_for(struct relay *r, uint64_t node)
{
    struct hmap_node *found = hmap_first(&r->pollers, node);
    if (found != NULL) {
        return HMAP_ENTRY(found, struct relay_poller, by_node);
    }
    struct relay_poller *p = mem_zalloc(sizeof(*p));
    if (p == NULL || hmap_insert(&r->pollers, &p->by_node, node) != OK) {
        mem_free(p);
        return NULL;
    }
    p->relay = r;
    p->node = node;
    buf_init(&p->owners, RPC_RECV_BYTES_MAX);
    arena_init(&p->orphans_arena, CALL_ARENA_BYTES);
    return p;
}

void relay_pollers_wake(struct relay *r)
{
    struct hmap_iter it = hmap_iter_make(&r->pollers);
    for (struct hmap_node *h = hmap_iter_next(&it); h != NULL; h = hmap_iter_next(&it)) {
        struct relay_poller *p = HMAP_ENTRY(h, struct relay_poller, by_node);
        if (p->fiber != NULL) {
            p->interrupted = true;
            fiber_wake(p->fiber);
        }
    }
}

void relay_pollers_free(struct relay *r)
{
    struct hmap_iter it = hmap_iter_make(&r->pollers);
    for (struct hmap_node *h = hmap_iter_next(&it); h != NULL; h = hmap_iter_next(&it)) {
        struct relay_poller *p = HMAP_ENTRY(h, struct relay_poller, by_node);
        buf_fini(&p->owners);
        arena_fini(&p->orphans_arena);
        mem_free(p);
    }
    hmap_fini(&r->pollers);
}

void relay_pollers_start(struct relay *r)
{
    uint64_t nodes[NODES_MAX];
    /* An older node would give mail for other servers to a relay without a router. */
    if (!backend_has(r->config.backend, r->config.router == NULL ? FEATURE_LOCAL_RELAYS : FEATURE_QUEUE)) {
        return;
    }
    r->n_nodes = backend_node_ids(r->config.backend, nodes);
    for (size_t i = 0; i < r->n_nodes; i++) {
        struct relay_poller *p = poller_for(r, nodes[i]);
        if (p != NULL && !p->running) {
            p->running = fiber_spawn(r->loop, poller_main, p) == OK;
        }
    }
}
