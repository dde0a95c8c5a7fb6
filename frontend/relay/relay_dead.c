#include "frontend/relay/relay_dead.h"

#include <stdlib.h>

#include "frontend/net/fiber.h"
#include "frontend/relay/relay_poller.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/schema/queue.pb-c.h"

#define SCAN_MS 1000
#define PASSES_MAX 4 /* after each scan. A delivery needs two, and one more if its account has moved */
#define CALL_MS 3000 /* a drain waits for the call */
#define CALL_RESULTS_MAX 64
#define CALL_ARENA_BYTES (256u << 10)

struct result {
    Pb__QueueResult result;
    Pb__QueueRef ref;
    Pb__QueueOutcome outcome, *outcomes[1];
    Pb__QueueReply reply;
};

/* A renewal comes first, since only the lease's holder gets it. Storage takes a delivery from anybody, and after a
 * restore the parcel's numbers may be those of another message. */
static void result_fill(struct result *to, struct relay_dead_delivery *d, uint32_t lease_ms)
{
    *to = (struct result){.result = PB__QUEUE_RESULT__INIT,
                          .ref = PB__QUEUE_REF__INIT,
                          .outcome = PB__QUEUE_OUTCOME__INIT,
                          .outcomes = {&to->outcome},
                          .reply = PB__QUEUE_REPLY__INIT};
    to->ref.account = d->what.account;
    to->ref.email = d->what.email;
    to->ref.parcel = d->what.parcel;
    to->ref.attempt = d->what.attempt;
    to->result.ref = &to->ref;
    if (!d->leased) {
        to->result.what = PB__QUEUE_RESULT__WHAT__RENEW;
        to->result.retry_ms = lease_ms;
        return;
    }
    to->reply.text = (char *)"the next server has taken the message; its reply is in the mail log";
    to->outcome.result = PB__QUEUE_OUTCOME__RESULT__DELIVERED;
    to->outcome.rcpts = d->what.rcpts;
    to->outcome.n_rcpts = d->what.n_rcpts;
    to->outcome.passed_dsn = d->what.passed_dsn != 0;
    to->outcome.reply = &to->reply;
    to->result.what = PB__QUEUE_RESULT__WHAT__TRIED;
    to->result.outcomes = to->outcomes;
    to->result.n_outcomes = 1;
}

/* STALE to the renewal: the relay's own result was committed, or the lease has run out. */
static void receipt_read(struct relay_dead_delivery *d, const Pb__QueueReceipt *receipt)
{
    if (receipt->status == PB__QUEUE_RECEIPT__STATUS__MOVED) {
        d->what.shard = receipt->shard != 0 ? receipt->shard : d->what.shard;
    } else if (receipt->status == PB__QUEUE_RECEIPT__STATUS__TAKEN && !d->leased) {
        d->leased = true;
    } else if (receipt->status != PB__QUEUE_RECEIPT__STATUS__LATER) {
        d->settled = true;
    }
}

/* The deliveries are of one shard. */
static enum err deliveries_report(struct relay *r, uint64_t holder, struct relay_dead_delivery *d, size_t n)
{
    SCOPED_ARENA(arena, CALL_ARENA_BYTES);
    const Pb__OpQueueReportResult *answer = NULL;
    SCOPED_REPLY(reply);
    Pb__QueueResult *pointers[CALL_RESULTS_MAX];
    Pb__OpQueueReport op = PB__OP_QUEUE_REPORT__INIT;
    struct backend_request request = {
        .shard = {d->what.shard}, .call = rpc_queue_report(&op, &answer), .timeout_ms = CALL_MS};
    struct result *results = arena_alloc(&arena, n * sizeof(*results));
    TRY_ALLOC(results);
    for (size_t i = 0; i < n; i++) {
        result_fill(&results[i], &d[i], r->config.lease_ms);
        pointers[i] = &results[i].result;
    }
    op.holder = holder;
    op.results = pointers;
    op.n_results = n;
    TRY(backend_call(r->config.backend, &request, &arena, &reply));
    if (answer->n_receipts != n) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < n; i++) {
        receipt_read(&d[i], answer->receipts[i]);
    }
    return OK;
}

/* One result that storage refuses must not hold back the others. Damage may be repaired, so it is tried for a lease. */
static enum err deliveries_refused(struct relay_dead_delivery *d, size_t n, enum err e, bool is_late)
{
    for (size_t i = 0; i < n; i++) {
        d[i].single = true;
    }
    if (n > 1) {
        return OK;
    }
    if (e == ERR_CORRUPT && !is_late) {
        return e;
    }
    log_warn("relay.unreported",
             "storage refused a delivery result that was left by a crashed relay, so the message may be sent again",
             LOG_U64("shard", d->what.shard), LOG_ERR(e));
    d->settled = true;
    return OK;
}

/* By shard, and the settled ones last. */
static int delivery_compare(const void *left, const void *right)
{
    const struct relay_dead_delivery *a = left;
    const struct relay_dead_delivery *b = right;
    if (a->settled != b->settled) {
        return a->settled - b->settled;
    }
    return (a->what.shard > b->what.shard) - (a->what.shard < b->what.shard);
}

/* Takes each delivery one step further. A shard that fails does not keep the others from their results. */
static enum err dead_pass(struct relay *r, struct relay_dead *dead)
{
    struct relay_dead_delivery *all = dead->deliveries;
    enum err failure = OK;
    qsort(all, dead->n_deliveries, sizeof(*all), delivery_compare);
    for (size_t first = 0, n; first < dead->n_deliveries && !r->draining; first += n) {
        size_t most = all[first].single ? 1 : size_min(dead->n_deliveries - first, CALL_RESULTS_MAX);
        n = 1;
        while (n < most && all[first + n].what.shard == all[first].what.shard) {
            n++;
        }
        enum err e = deliveries_report(r, dead->id, &all[first], n);
        if (e == ERR_INVAL || e == ERR_CORRUPT) {
            e = deliveries_refused(&all[first], n, e, relay_mono_ms(r) >= dead->found_ms + r->config.lease_ms);
        }
        if (e != OK) {
            failure = e;
        }
    }
    qsort(all, dead->n_deliveries, sizeof(*all), delivery_compare);
    while (dead->n_deliveries > 0 && all[dead->n_deliveries - 1].settled) {
        dead->n_deliveries--;
    }
    return failure;
}

static enum err dead_settle(struct relay *r, struct relay_dead *dead)
{
    for (unsigned i = 0; i < PASSES_MAX && dead->n_deliveries > 0; i++) {
        TRY(dead_pass(r, dead));
        if (dead->n_deliveries == 0) {
            relay_pollers_wake(r);
        }
    }
    return OK;
}

static void dead_main(void *arg)
{
    struct relay *r = arg;
    struct relay_lock_dir *dir = r->lock_dir;
    bool failing = false;
    while (!r->draining) {
        enum err failure = OK;
        if (relay_lock_dir_scan(dir, relay_mono_ms(r))) {
            log_info("relay.dead_found", "found lock files that were left by crashed relays (outgoing SMTP clients)",
                     LOG_STR("dir", r->config.lock_dir), LOG_U64("relays", dir->n_dead));
            relay_pollers_wake(r);
        }
        for (size_t i = 0; i < dir->n_dead; i++) {
            enum err e = dead_settle(r, &dir->dead[i]);
            if (e != OK) {
                failure = e;
            }
        }
        if (failure != OK && !failing) {
            log_warn(
                "relay.report",
                "a relay crashed before it stored its delivery results, and writing those results to a shard has now "
                "failed; the write will be retried, and the crashed relay's mail stays in the queue until then",
                LOG_ERR(failure));
        }
        failing = failure != OK;
        if (!r->draining) {
            relay_wait(&r->sleepers, SCAN_MS);
        }
    }
}

void relay_dead_start(struct relay *r)
{
    if (r->lock_dir != NULL && !r->scanning) {
        r->scanning = fiber_spawn(r->loop, dead_main, r) == OK;
    }
}
