/* Leased parcels go to their relay in numbered batches, each of which fits a frame. */
#include "proto/base/minmax.h"
#include "storage/dispatch/dispatch_internal.h"
#include "storage/mailbox/pb.h"

/* The rest of the frame is for the ids of RELAYS_MAX relays. */
#define BATCH_BYTES_MAX ((size_t)240 * 1024)
#define WORK_EXTRA_BYTES 16 /* tag, length and age */
/* Numbers of batches start from the wall clock, so that a relay does not see one again after the node's restart. */
#define BATCHES_PER_MS 1024

void answer_release(struct dispatch *d, const struct taker *t, struct list *offers, uint32_t retry_ms)
{
    while (!list_empty(offers)) {
        struct dispatch_shard *sh = &d->shards[offer_of(offers->next)->work.shard];
        struct queue_report report;
        host_report_init(&report);
        report.op.holder = t->id;
        LIST_FOREACH_SAFE (it, offers) {
            struct offer *o = offer_of(it);
            if (o->work.shard == sh->id.v && report.op.n_results < QUEUE_BATCH_MAX) {
                host_report_add(&report, PB__QUEUE_RESULT__WHAT__RELEASE, o->ref)->retry_ms = retry_ms;
                offer_free(o);
            }
        }
        host_check(d, sh, host_propose(d, sh, PROPOSAL_RELEASE, &report.op.base)); /* else the leases run out */
    }
}

/* Notices of one message are parted only if they fill a batch by themselves. */
static size_t batch_length(const struct list *offers)
{
    size_t n = 0;
    size_t bytes = 0;
    size_t message_start = 0;
    LIST_FOREACH (it, offers) {
        const struct offer *o = offer_of(it);
        if (!offer_follows_notice(offers, o)) {
            message_start = n;
        }
        bytes += pb__queue_work__get_packed_size(&o->work) + WORK_EXTRA_BYTES;
        if (n == QUEUE_BATCH_MAX || bytes > BATCH_BYTES_MAX) {
            return message_start > 0 ? message_start : n;
        }
        n++;
    }
    return n;
}

static void batch_make(struct dispatch *d, struct taker *t)
{
    for (size_t n = batch_length(&t->leased); n > 0; n--) {
        offer_move(offer_of(t->leased.next), &t->sent);
    }
    d->batch = u64_max(d->batch + 1, d->now.wall_ms * BATCHES_PER_MS);
    if (d->batch == t->got) {
        d->batch++;
    }
    t->batch = d->batch;
}

static void answer_send(struct dispatch *d, struct taker *t, Pb__ReadQueueTakeResult *result)
{
    result->relays = d->drawn;
    result->n_relays = d->n_drawn;
    buf_reset(&d->packed);
    enum err e = pb_pack(&result->base, &d->packed);
    d->host.answer(d->host.ctx, t->call, e, buf_slice(&d->packed));
    t->call = NULL;
    t->answer_ms = d->now.mono_ms;
}

void answer_without_work(struct dispatch *d, struct taker *t)
{
    Pb__ReadQueueTakeResult result = PB__READ_QUEUE_TAKE_RESULT__INIT;
    result.batch = t->got;
    answer_send(d, t, &result);
}

void answer_with_work(struct dispatch *d, struct taker *t)
{
    Pb__ReadQueueTakeResult result = PB__READ_QUEUE_TAKE_RESULT__INIT;
    Pb__QueueWork *work[QUEUE_BATCH_MAX];
    if (list_empty(&t->sent) && list_empty(&t->leased)) {
        answer_without_work(d, t);
        return;
    }
    if (list_empty(&t->sent)) {
        batch_make(d, t);
    }
    LIST_FOREACH (it, &t->sent) {
        struct offer *o = offer_of(it);
        o->work.age_ms = (uint32_t)u64_min(u64_minus(t->called_ms, o->proposed_ms), UINT32_MAX);
        work[result.n_work++] = &o->work;
    }
    result.batch = t->batch;
    result.work = work;
    answer_send(d, t, &result);
}
