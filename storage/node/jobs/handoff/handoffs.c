#include "storage/node/jobs/handoff/handoffs.h"

#include "proto/base/fault.h"
#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/mail/flags.h"
#include "storage/driver/handoff_driver.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/handoff/handoff_delivery.h"
#include "storage/node/jobs/handoff/handoffs_log.h"
#include "storage/node/jobs/propose_wait.h"

#define QUOTA_TRY_MS 1000 /* the least and the most between two tries */
#define QUOTA_TRY_MS_MAX (512 * QUOTA_TRY_MS)
#define HELD_LOOK_MS 3000 /* for the release of one that is held beyond its time */

METRIC_COUNTER_L(metric_delivered, "pillarbox_handoffs_total",
                 "Number of mail deliveries from one shard to another (handoffs), by result.", "result=\"delivered\"");

#define BATCH 64
#define BATCH_BODY_BYTES (4 * 1024 * 1024)

/* Handoffs that share each commit. */
struct batch {
    struct propose_wait wait;
    uint32_t n;
    struct handoff_delivery at[BATCH];
};

static struct batch *batch_new(const struct worker *by, struct shard_id from, const uint8_t prefix[5])
{
    struct batch *b = mem_zalloc(sizeof(*b));
    if (b == NULL) {
        return NULL;
    }
    propose_wait_init(&b->wait);
    for (size_t i = 0; i < BATCH; i++) {
        handoff_delivery_init(&b->at[i], by, from, prefix);
    }
    return b;
}

static void batch_free(struct batch *b)
{
    for (size_t i = 0; i < BATCH; i++) {
        handoff_delivery_fini(&b->at[i]);
    }
    propose_wait_fini(&b->wait);
    mem_free(b);
}

bool handoffs_is_due(uint64_t made_ms, uint64_t last_ms, uint64_t now_ms)
{
    if (last_ms == 0) {
        return true;
    }
    if (now_ms <= made_ms) {
        return false; /* it was full just now */
    }
    uint64_t step_ms = QUOTA_TRY_MS;
    while (step_ms < QUOTA_TRY_MS_MAX && step_ms * 16 <= now_ms - made_ms) {
        step_ms *= 2;
    }
    return (now_ms - made_ms) / step_ms != u64_minus(last_ms, made_ms) / step_ms;
}

bool handoffs_put_off(struct handoffs_walk *walk, const struct handoff_due *due, uint64_t now_ms)
{
    if (due->postponed && now_ms < due->entry_ms) {
        walk->release_ms = u64_min(walk->release_ms, due->entry_ms);
        return true;
    }
    if (due->held) {
        walk->release_ms = u64_min(walk->release_ms, now_ms + HELD_LOOK_MS);
        return true;
    }
    if (handoff_due_waits(due, walk->from) && !handoffs_is_due(due->entry_ms, walk->last_ms, now_ms)) {
        walk->left = true;
        return true;
    }
    return false;
}

/* The rows after (index, slot), as many as a batch takes. ERR_NOTFOUND when there is none. */
static enum err batch_collect(struct batch *b, struct handoffs_walk *walk, struct handoff_due *last)
{
    const struct node_common *n = b->at[0].by->node;
    const uint8_t level = node_table_level(b->at[0].by->cluster->table);
    uint64_t bytes = 0;
    uint64_t now_ms = clock_wall_ms(n->clock);
    b->n = 0;
    SCOPED_TXN(t);
    TRY(kv_begin(n->kv, false, &t));
    struct store source = {.t = t};
    memcpy(source.prefix, b->at[0].prefix, sizeof(source.prefix));
    while (b->n < BATCH && bytes < BATCH_BODY_BYTES) {
        struct handoff_delivery *d = &b->at[b->n];
        handoff_delivery_reset(d);
        enum err e = handoff_due_next(t, d->prefix, last->index, last->slot, &d->due, &d->op);
        if (e != OK) {
            return b->n > 0 ? OK : e;
        }
        *last = d->due;
        if (handoffs_put_off(walk, &d->due, now_ms)) {
            continue;
        }
        TRY(handoff_driver_attempt_add(&source, d->from, &d->due, level, &d->op));
        b->n++;
        if (d->due.body.bytes <= BODY_INLINE_MAX) { /* larger ones leave no copy here */
            bytes += d->due.body.bytes;
        }
    }
    return OK;
}

static enum err deliver_propose(struct batch *b, struct handoff_delivery *d)
{
    struct u128 id = handoff_request_id(d->from, d->due.index, d->due.slot);
    bool known = false;
    TRY(handoff_delivery_prepare(d, &known));
    if (!known) {
        struct proposal_spec spec = {.shard = d->due.to,
                                     .method = d->due.method,
                                     .request_id = &id,
                                     .op = buf_slice(&d->op),
                                     .body = buf_slice(&d->body)};
        propose_wait_add(d->by, &spec, &b->wait, &d->step, &d->result);
    }
    d->tried = true;
    return OK;
}

/* The delivery is over: it is logged, and its row may go. */
static void delivery_settle(struct handoff_delivery *d)
{
    handoffs_log(&(struct handoff_outcome){.from = d->from,
                                           .due = &d->due,
                                           .op = buf_slice(&d->op),
                                           .result = buf_slice(&d->result),
                                           .status = d->step.status,
                                           .unverified = d->unverified});
    metric_inc(&metric_delivered);
    d->settled = true;
}

/* Returns the last failure among the handoffs that have to be tried again; OK when there is none. */
static enum err batch_deliver(struct batch *b)
{
    enum err failed = OK;
    for (uint32_t i = 0; i < b->n; i++) {
        enum err e = deliver_propose(b, &b->at[i]);
        if (e != OK) {
            failed = e;
        }
    }
    propose_wait_all(&b->wait);
    for (uint32_t i = 0; i < b->n; i++) {
        struct handoff_delivery *d = &b->at[i];
        if (!d->tried) {
            continue;
        }
        if (d->step.status != OK) {
            handoff_delivery_unstage(d);
        }
        if (handoff_delivery_may_retry(d, d->step.status)) {
            failed = ERR_RECEIVED(d->step.status);
        } else {
            delivery_settle(d);
        }
    }
    return failed;
}

static enum err row_remove_propose(struct batch *b, struct handoff_delivery *d)
{
    buf_reset(&d->op);
    TRY(handoff_driver_done(&d->due, d->step.status, buf_slice(&d->result), &d->op));
    struct proposal_spec spec = {.shard = d->from, .method = METHOD_HANDOFF_DONE, .op = buf_slice(&d->op)};
    propose_wait_add(d->by, &spec, &b->wait, &d->step, NULL);
    return OK;
}

/* Removes the rows of the deliveries that are over. Returns the last failure; OK when there is none. */
static enum err batch_remove(struct batch *b)
{
    enum err failed = OK;
    for (uint32_t i = 0; i < b->n; i++) {
        struct handoff_delivery *d = &b->at[i];
        if (!d->settled) {
            continue;
        }
        enum err e = row_remove_propose(b, d);
        if (e != OK) {
            d->settled = false; /* nothing proposed: the step's status is the delivery's */
            failed = e;
        }
    }
    propose_wait_all(&b->wait);
    for (uint32_t i = 0; i < b->n; i++) {
        if (b->at[i].settled && b->at[i].step.status != OK) {
            failed = ERR_RECEIVED(b->at[i].step.status);
        }
    }
    return failed;
}

/* Batch after batch. Returns the last failure; OK when nothing has to be tried again. */
static enum err deliver_batches(struct batch *b, struct handoffs_walk *walk, struct handoff_due *last, const bool *stop)
{
    enum err failed = OK;
    while (!__atomic_load_n(stop, __ATOMIC_RELAXED)) {
        enum err e = batch_collect(b, walk, last);
        if (e == ERR_NOTFOUND) {
            break;
        }
        if (e != OK) {
            return e;
        }
        fault_pass(FAULT_HANDOFF_BEFORE);
        enum err tried = batch_deliver(b);
        fault_pass(FAULT_HANDOFF_AFTER);
        enum err removed = batch_remove(b);
        if (tried != OK || removed != OK) {
            walk->left = true;
            failed = tried != OK ? tried : removed;
        }
    }
    return failed;
}

enum err handoffs_deliver(const struct worker *by, struct handoffs_walk *walk, const bool *stop)
{
    uint8_t prefix[5];
    /* Behind all rows of the entry `after`. */
    struct handoff_due last = {.index = walk->after, .slot = walk->after == 0 ? 0 : UINT32_MAX};
    if (walk->after == 0) { /* a look at the new ones says nothing of the older */
        walk->left = false;
        walk->release_ms = UINT64_MAX;
    }
    TRY(worker_led_prefix(by, walk->from, prefix));
    if (conditions_doubts_clock(by->cluster->conditions)) {
        return ERR_UNAVAILABLE; /* scheduled mail would leave early */
    }
    struct batch *b = batch_new(by, walk->from, prefix);
    TRY_ALLOC(b);
    enum err e = deliver_batches(b, walk, &last, stop);
    batch_free(b);
    walk->after = last.index;
    return e;
}
