/* Leased parcels go to their relay in numbered batches, each of which fits a frame. */
#include "proto/base/minmax.h"
#include "storage/scheduler/scheduler_internal.h"
#include "storage/mailbox/pb.h"

/* The rest of the frame is for the ids of RELAYS_MAX relays. */
#define BATCH_BYTES_MAX ((size_t)240 * 1024)
#define WORK_EXTRA_BYTES 16 /* tag, length and age */
/* Numbers of batches start from the wall clock, so that a relay does not see one again after the node's restart. */
#define BATCHES_PER_MS 1024

void batch_release(struct scheduler *sched, const struct relay_state *relay, struct list *items, uint32_t retry_ms)
{
    while (!list_empty(items)) {
        struct scheduler_shard *sh = &sched->shards[work_item_of(items->next)->work.shard];
        struct result_list results;
        result_list_init(&results);
        results.op.holder = relay->id;
        LIST_FOREACH_SAFE (it, items) {
            struct work_item *item = work_item_of(it);
            if (item->work.shard == sh->id.v && results.op.n_results < QUEUE_BATCH_MAX) {
                result_list_add(&results, PB__QUEUE_RESULT__WHAT__RELEASE, item->ref)->retry_ms = retry_ms;
                work_item_free(item);
            }
        }
        host_check(sched, sh,
                   host_propose(sched, sh, PROPOSAL_RELEASE, &results.op.base)); /* else the leases run out */
    }
}

/* Notices of one message are separated only if they fill a batch by themselves. */
static size_t batch_length(const struct list *items)
{
    size_t n = 0;
    size_t bytes = 0;
    size_t message_start = 0;
    LIST_FOREACH (it, items) {
        const struct work_item *item = work_item_of(it);
        if (!work_item_follows_notice(items, item)) {
            message_start = n;
        }
        bytes += pb__queue_work__get_packed_size(&item->work) + WORK_EXTRA_BYTES;
        if (n == QUEUE_BATCH_MAX || bytes > BATCH_BYTES_MAX) {
            return message_start > 0 ? message_start : n;
        }
        n++;
    }
    return n;
}

static void batch_make(struct scheduler *sched, struct relay_state *relay)
{
    for (size_t n = batch_length(&relay->leased); n > 0; n--) {
        work_item_move(work_item_of(relay->leased.next), &relay->sent);
    }
    sched->batch = u64_max(sched->batch + 1, sched->now.wall_ms * BATCHES_PER_MS);
    if (sched->batch == relay->last_batch) {
        sched->batch++;
    }
    relay->batch = sched->batch;
}

static void answer_send(struct scheduler *sched, struct relay_state *relay, Pb__ReadQueueTakeResult *result)
{
    result->site_owners = sched->owners;
    result->n_site_owners = sched->n_owners;
    buf_reset(&sched->packed);
    enum err e = pb_pack(&result->base, &sched->packed);
    sched->host.answer(sched->host.ctx, relay->call, e, buf_slice(&sched->packed));
    relay->call = NULL;
    relay->answer_ms = sched->now.mono_ms;
}

void batch_answer_empty(struct scheduler *sched, struct relay_state *relay)
{
    Pb__ReadQueueTakeResult result = PB__READ_QUEUE_TAKE_RESULT__INIT;
    result.batch = relay->last_batch;
    answer_send(sched, relay, &result);
}

void batch_answer(struct scheduler *sched, struct relay_state *relay)
{
    Pb__ReadQueueTakeResult result = PB__READ_QUEUE_TAKE_RESULT__INIT;
    Pb__QueueWork *work[QUEUE_BATCH_MAX];
    if (list_empty(&relay->sent) && list_empty(&relay->leased)) {
        batch_answer_empty(sched, relay);
        return;
    }
    if (list_empty(&relay->sent)) {
        batch_make(sched, relay);
    }
    LIST_FOREACH (it, &relay->sent) {
        struct work_item *item = work_item_of(it);
        item->work.age_ms = (uint32_t)u64_min(u64_minus(relay->called_ms, item->proposed_ms), UINT32_MAX);
        work[result.n_work++] = &item->work;
    }
    result.batch = relay->batch;
    result.work = work;
    answer_send(sched, relay, &result);
}
