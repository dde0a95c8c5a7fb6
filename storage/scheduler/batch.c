/* Leased parcels go to their relay in numbered batches, each of which fits a frame. So do questions about leases
 * (orphans.c). */
#include "proto/base/minmax.h"
#include "storage/scheduler/scheduler_internal.h"
#include "storage/mailbox/pb.h"

/* The rest of the frame is for the ids of RELAYS_MAX relays. */
#define BATCH_BYTES_MAX ((size_t)240 * 1024)
#define WORK_EXTRA_BYTES 16 /* tag, length and age */
/* Numbers of batches start from the wall clock, so that a relay does not see one again after the node's restart. */
#define BATCHES_PER_MS 1024
#define ASK_PAUSE_MS 10 /* between batches of questions: parcels are leased only for a call that waits */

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

static const struct lease_question *questions_of(const struct relay_state *relay)
{
    return (const void *)buf_slice(&relay->questions).p;
}

/* The questions of a batch are about one shard. */
static uint32_t questions_length(const struct relay_state *relay)
{
    const struct lease_question *all = questions_of(relay);
    const size_t most = size_min(relay->questions.len / sizeof(*all), QUEUE_BATCH_MAX);
    uint32_t n = 0;
    while (n < most && all[n].shard == all[0].shard) {
        n++;
    }
    return n;
}

/* Work goes first, so that the relay has it when it is asked about it. */
static void batch_make(struct scheduler *sched, struct relay_state *relay)
{
    if (list_empty(&relay->leased)) {
        relay->n_asked = questions_length(relay);
        relay->ask_not_before_ms = sched->now.mono_ms + ASK_PAUSE_MS;
    }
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

uint64_t batch_ready_ms(const struct relay_state *relay)
{
    if (!list_empty(&relay->sent) || !list_empty(&relay->leased) || relay->n_asked > 0) {
        return 0;
    }
    if (relay->questions.len > 0) {
        return relay->ask_not_before_ms;
    }
    return SCHEDULER_NEVER;
}

void batch_acknowledged(struct relay_state *relay)
{
    work_item_free_all(&relay->sent);
    buf_consume(&relay->questions, relay->n_asked * sizeof(struct lease_question));
    relay->n_asked = 0;
    if (relay->questions.len == 0) {
        buf_shrink(&relay->questions);
    }
}

static void answer_questions(struct scheduler *sched, struct relay_state *relay)
{
    Pb__ReadQueueTakeResult result = PB__READ_QUEUE_TAKE_RESULT__INIT;
    Pb__QueueLeases questioned = PB__QUEUE_LEASES__INIT;
    Pb__QueueRef *refs[QUEUE_BATCH_MAX];
    const struct lease_question *all = questions_of(relay);
    for (uint32_t i = 0; i < relay->n_asked; i++) {
        refs[i] = (Pb__QueueRef *)(uintptr_t)&all[i].ref;
    }
    questioned.shard = all[0].shard;
    questioned.refs = refs;
    questioned.n_refs = relay->n_asked;
    result.batch = relay->batch;
    result.questioned = &questioned;
    answer_send(sched, relay, &result);
}

void batch_answer(struct scheduler *sched, struct relay_state *relay)
{
    Pb__ReadQueueTakeResult result = PB__READ_QUEUE_TAKE_RESULT__INIT;
    Pb__QueueWork *work[QUEUE_BATCH_MAX];
    if (batch_ready_ms(relay) > sched->now.mono_ms) {
        batch_answer_empty(sched, relay);
        return;
    }
    if (list_empty(&relay->sent) && relay->n_asked == 0) {
        batch_make(sched, relay);
    }
    if (relay->n_asked > 0) {
        answer_questions(sched, relay);
        return;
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
