#include "frontend/relay/sending/relay_commit.h"

#include "frontend/mail/policy/send_limits.h"
#include "frontend/net/fiber.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define COMMIT_MS 5000
#define COMMIT_BYTES_HIGH (64u << 10) /* one more result still fits into a call */
#define COMMIT_ARENA_BYTES (1u << 20)

struct relay_shard {
    struct relay *relay;
    uint32_t id;
    struct hmap_node by_id;
    struct list pending;     /* parcels, by commit_node. Those of the call under way are its first */
    struct list uncommitted; /* parcels with a result but no receipt, oldest first */
    size_t n_uncommitted;
    struct list dot_waiters; /* fibers that wait to send a final dot */
    bool running;
    bool failing;    /* the last call had no answer */
    size_t n_single; /* this many results go one by one, since storage has refused their call as a whole */
};

enum err relay_shard_get(struct relay *r, uint32_t id, struct relay_shard **out)
{
    struct hmap_node *found = hmap_first(&r->shards, id);
    if (found != NULL) {
        *out = HMAP_ENTRY(found, struct relay_shard, by_id);
        return OK;
    }
    struct relay_shard *s = mem_zalloc(sizeof(*s));
    if (s == NULL || hmap_insert(&r->shards, &s->by_id, id) != OK) {
        mem_free(s);
        return ERR_NOMEM;
    }
    s->relay = r;
    s->id = id;
    list_init(&s->pending);
    list_init(&s->uncommitted);
    list_init(&s->dot_waiters);
    *out = s;
    return OK;
}

void relay_shards_free(struct relay *r)
{
    struct hmap_iter it = hmap_iter_make(&r->shards);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        mem_free(HMAP_ENTRY(n, struct relay_shard, by_id));
    }
    hmap_fini(&r->shards);
}

/* --- results without a receipt. Releases do not count: nothing is sent twice when one is lost. --- */

static bool was_tried(const struct relay_parcel *p)
{
    return p->done_ms != 0 && p->result.what == PB__QUEUE_RESULT__WHAT__TRIED;
}

static void uncommitted_add(struct relay_parcel *p)
{
    if (was_tried(p)) {
        list_push_back(&p->shard->uncommitted, &p->node);
        p->shard->n_uncommitted++;
    }
}

static void uncommitted_remove(struct relay_parcel *p)
{
    if (was_tried(p)) {
        list_remove(&p->node);
        p->shard->n_uncommitted--;
    }
}

static bool shard_allows_dot(const struct relay_shard *s, uint64_t now_ms)
{
    return s->n_uncommitted == 0 ||
           queue_reports_allow_dot(s->n_uncommitted,
                                   LIST_ENTRY(s->uncommitted.next, struct relay_parcel, node)->done_ms, now_ms);
}

bool relay_shard_fails(const struct relay_shard *s)
{
    return s->failing;
}

bool relay_commit_await_dot(struct relay_parcel *p, struct relay_session *session)
{
    p->lease.at_dot_in_pod = relay_is_in_pod(p->relay);
    relay_commit_tick(p); /* the dot may need a renewal. Only once: each receipt ends the wait below, also LATER */
    while (!session->cancelled) {
        uint64_t now_ms = clock_mono_ms(clock_system()); /* the process may have stood still since the round began */
        if (queue_lease_allows_dot(&p->lease, now_ms) && shard_allows_dot(p->shard, now_ms)) {
            return true;
        }
        if (p->shard->failing) { /* mail of other shards needs the connection's slot */
            relay_session_cancel(session);
            break;
        }
        relay_wait(&p->shard->dot_waiters, relay_tick_ms(p->relay));
    }
    return false;
}

/* --- deliveries in the lock file, for whoever finds this relay dead --- */

static void delivery_note(struct relay_parcel *p)
{
    const Pb__QueueRef *ref = p->work->ref;
    if (!was_tried(p) || !p->statuses.delivered) {
        return;
    }
    if (relay_is_source_mail(p->work)) { /* its lease runs out instead */
        relay_parcel_note_doubt(p);
        return;
    }
    struct relay_delivered what = {.shard = p->shard->id,
                                   .account = ref->account,
                                   .email = ref->email,
                                   .parcel = ref->parcel,
                                   .attempt = ref->attempt};
    for (size_t i = 0; i < p->statuses.n; i++) {
        const struct relay_rcpt_status *status = &p->statuses.rcpts[i];
        if (status->reply != NULL && status->result == RELAY_DELIVERED) {
            what.rcpts[what.n_rcpts++] = p->work->parcel->rcpts[i]->n;
            what.passed_dsn = status->passed_dsn; /* one transaction has delivered to all of them */
        }
    }
    relay_lock_delivered_note(&p->relay->lock, what, &p->lock_slot);
}

/* --- receipts --- */

static struct relay_parcel *pending_pop(struct relay_shard *s)
{
    struct relay_parcel *p = LIST_ENTRY(list_pop_front(&s->pending), struct relay_parcel, commit_node);
    p->committing = false;
    s->n_single -= s->n_single > 0;
    return p;
}

static void follow_account(struct relay_parcel *p, uint32_t shard)
{
    struct relay_shard *to;
    if (shard != 0 && relay_shard_get(p->relay, shard, &to) == OK) {
        uncommitted_remove(p);
        p->shard = to;
        p->work->shard = shard;
        uncommitted_add(p);
        delivery_note(p);
    }
}

static void result_received(struct relay_parcel *p, const Pb__QueueReceipt *receipt)
{
    uncommitted_remove(p);
    p->shard = NULL;
    relay_lock_delivered_clear(&p->relay->lock, p->lock_slot);
    if (p->in_doubt) {
        relay_lock_doubt_end(&p->relay->lock, p->work->ref->account);
    }
    if (receipt->held[0] != '\0') {
        send_limits_log_held(p->work->message, receipt->held);
    }
    if (p->n_failed > 0 && receipt->status == PB__QUEUE_RECEIPT__STATUS__TAKEN) {
        relay_pool_add(&p->relay->counting, &p->node);
    } else {
        relay_parcel_free(p);
    }
}

void relay_commit_count_failed(struct list *job)
{
    struct relay_parcel *p = LIST_ENTRY(job, struct relay_parcel, node);
    if (!p->relay->abandoned) {
        send_limits_count_failed(p->relay->config.backend, p->work, p->n_failed);
    }
    relay_parcel_free(p);
}

/* After MOVED and LATER the next tick sends it again. */
static void read_receipt(struct relay_parcel *p, const Pb__QueueResult *sent, const Pb__QueueReceipt *receipt,
                         uint64_t asked_ms)
{
    if (receipt->status == PB__QUEUE_RECEIPT__STATUS__LATER) {
        return;
    }
    if (receipt->status == PB__QUEUE_RECEIPT__STATUS__MOVED) {
        follow_account(p, receipt->shard);
    } else if (sent == &p->result) {
        result_received(p, receipt);
    } else if (p->done_ms != 0) { /* the attempt has ended while its renewal was on the way */
        relay_commit_tick(p);
    } else if (receipt->status == PB__QUEUE_RECEIPT__STATUS__TAKEN) {
        queue_lease_renewed(&p->lease, asked_ms);
    } else {
        queue_lease_lost(&p->lease);
    }
}

/* --- calls --- */

static Pb__QueueResult *result_or_renewal(struct relay_parcel *p, struct arena *arena)
{
    if (p->done_ms != 0) {
        return &p->result;
    }
    Pb__QueueResult renewal = PB__QUEUE_RESULT__INIT;
    renewal.ref = p->work->ref;
    renewal.what = PB__QUEUE_RESULT__WHAT__RENEW;
    renewal.retry_ms = queue_lease_length_ms(p->work->parcel->site, p->relay->config.lease_ms);
    return arena_dup(arena, &renewal, sizeof(renewal));
}

static enum err gather_results(struct relay_shard *s, struct arena *arena, Pb__OpQueueReport *op)
{
    size_t bytes = 0;
    LIST_FOREACH (it, &s->pending) {
        struct relay_parcel *p = LIST_ENTRY(it, struct relay_parcel, commit_node);
        if (op->n_results > 0 && p->holder != op->holder) {
            break;
        }
        op->holder = p->holder;
        Pb__QueueResult *result = result_or_renewal(p, arena);
        TRY_ALLOC(result);
        op->results[op->n_results++] = result;
        bytes += pb__queue_result__get_packed_size(result);
        if (op->n_results == QUEUE_BATCH_MAX || bytes >= COMMIT_BYTES_HIGH || s->n_single > 0) {
            break;
        }
    }
    return OK;
}

static enum err commit_once(struct relay_shard *s, Pb__OpQueueReport *op)
{
    SCOPED_ARENA(arena, COMMIT_ARENA_BYTES);
    const Pb__OpQueueReportResult *answer = NULL;
    SCOPED_REPLY(reply);
    struct backend_request request = {.shard = {s->id}, .call = rpc_queue_report(op, &answer), .timeout_ms = COMMIT_MS};
    uint64_t asked_ms = relay_mono_ms(s->relay);
    TRY(gather_results(s, &arena, op));
    TRY(backend_call(s->relay->config.backend, &request, &arena, &reply));
    if (answer->n_receipts != op->n_results) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < op->n_results; i++) {
        read_receipt(pending_pop(s), op->results[i], answer->receipts[i], asked_ms);
    }
    return OK;
}

/* Storage hands the parcel out again when its lease has ended. */
static void give_up_first(struct relay_shard *s)
{
    struct relay_parcel *p = pending_pop(s);
    queue_lease_lost(&p->lease);
    if (p->done_ms != 0) {
        uncommitted_remove(p);
        relay_parcel_free(p);
    }
}

/* One result that storage will never take must not stop the shard's mail. */
static void commit_refused(struct relay_shard *s, size_t n_results, enum err e)
{
    s->failing = false;
    if (n_results > 1) {
        s->n_single = n_results;
        return;
    }
    log_warn("relay.unreported",
             "storage refused to record the result of a delivery attempt, so the message may be sent again",
             LOG_U64("shard", s->id), LOG_ERR(e));
    relay_lock_delivered_clear(&s->relay->lock,
                               LIST_ENTRY(s->pending.next, struct relay_parcel, commit_node)->lock_slot);
    give_up_first(s);
}

static void commit_failed(struct relay_shard *s, enum err e)
{
    if (!s->failing) {
        log_warn("relay.report",
                 "the results of delivery attempts cannot be written to a shard; the shard's queued mail waits until "
                 "they can be written",
                 LOG_U64("shard", s->id), LOG_ERR(e));
    }
    s->failing = true;
    fiber_sleep(relay_tick_ms(s->relay));
}

static void committer_main(void *arg)
{
    struct relay_shard *s = arg;
    Pb__QueueResult *results[QUEUE_BATCH_MAX];
    while (!list_empty(&s->pending) && !s->relay->abandoned) {
        Pb__OpQueueReport op = PB__OP_QUEUE_REPORT__INIT;
        op.results = results;
        enum err e = commit_once(s, &op);
        if (e == OK) {
            s->failing = false;
        } else if (e == ERR_INVAL || e == ERR_CORRUPT) {
            commit_refused(s, op.n_results, e);
        } else {
            commit_failed(s, e);
        }
        relay_wake_all(&s->dot_waiters);
    }
    while (!list_empty(&s->pending)) {
        give_up_first(s);
    }
    s->running = false;
}

void relay_commit_tick(struct relay_parcel *p)
{
    struct relay_shard *s = p->shard;
    if (s == NULL || (p->done_ms == 0 && !queue_lease_wants_renewal(&p->lease, relay_mono_ms(p->relay)))) {
        return;
    }
    if (!p->committing) {
        p->committing = true;
        list_push_back(&s->pending, &p->commit_node);
    }
    if (s->running) {
        return;
    }
    s->running = true;
    if (fiber_spawn(s->relay->loop, committer_main, s) != OK) {
        s->running = false;
    }
}

void relay_commit_result(struct relay_parcel *p)
{
    p->done_ms = relay_mono_ms(p->relay);
    uncommitted_add(p);
    delivery_note(p);
    relay_commit_tick(p);
}
