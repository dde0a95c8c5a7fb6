/* OpSendCount: counts mail against the totals of its domain and of the cluster. ERR_INVAL, ERR_NOTFOUND (domain). */

#include "proto/mail/queue.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/apply/context/op.h"
#include "storage/directory/send_totals.h"
#include "storage/queue/send_counter.h"

struct total {
    struct key key;
    struct send_counter counter; /* as it will be */
};

struct send_count_plan {
    struct total totals[2];
    size_t n;
    struct phrase_buf exceeded; /* not empty: nothing is counted */
};

static enum err plan_total(struct op_context *ox, const Pb__OpSendCount *req, struct slice name,
                           const Pb__QueueLimits *limits, struct send_count_plan *p)
{
    struct total *t = &p->totals[p->n++];
    struct send_excess excess;
    TRY(dir_send_total_key(&t->key, &ox->store, name));
    if (req->passed_on && limits == req->domain_limits) {
        dir_send_total_passed_on_key(&t->key, &ox->store, name);
    }
    TRY(send_counter_get(&ox->store, &t->key, ox->head.entry_ms, &t->counter));
    switch ((int)req->what) {
    case PB__OP_SEND_COUNT__WHAT__TAKE:
        if (!send_counter_take(&t->counter, limits, req->recipients, &excess)) {
            const char *whose = limits == req->domain_limits ? req->domain : DIR_SEND_TOTAL_CLUSTER_WORDS;
            phrase_format(&p->exceeded, CODED("limit.total name reason", "%s" DIR_SEND_TOTAL_WORDS "%p"), whose,
                          NESTED(phrase_in(&excess.reason)));
        }
        return OK;
    case PB__OP_SEND_COUNT__WHAT__REFUND:
        send_counter_refund(&t->counter, req->counted_ms, req->recipients);
        return OK;
    case PB__OP_SEND_COUNT__WHAT__FAIL: /* the next message meets the limit */
        (void)send_counter_fail(&t->counter, req->counted_ms, req->recipients, &excess);
        return OK;
    case PB__OP_SEND_COUNT__WHAT__RESET:
        send_counter_reset(&t->counter);
        return OK;
    default:
        return ERR_INVAL;
    }
}

static enum err plan_domain(struct op_context *ox, const Pb__OpSendCount *req, struct send_count_plan *p)
{
    struct slice domain;
    bool exists;
    TRY(dir_domain_parse(ox->arena, slice_str(req->domain), &domain));
    TRY(dir_domain_exists(&ox->store, domain, &exists));
    if (!exists) {
        return ERR_NOTFOUND;
    }
    return plan_total(ox, req, domain, req->domain_limits, p);
}

static enum err send_count_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpSendCount *req = request;
    if (req->domain_limits != NULL) {
        TRY(plan_domain(ox, req, plan));
    }
    if (req->cluster_limits != NULL) {
        TRY(plan_total(ox, req, slice_str(DIR_SEND_TOTAL_CLUSTER), req->cluster_limits, plan));
    }
    return OK;
}

static enum err send_count_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct send_count_plan *p = plan;
    Pb__OpSendCountResult answer = PB__OP_SEND_COUNT_RESULT__INIT;
    (void)request;
    for (size_t i = 0; i < p->n && phrase_buf_is_empty(&p->exceeded); i++) {
        TRY(send_counter_put(&ox->store, &p->totals[i].key, &p->totals[i].counter));
        ox->changed = true;
    }
    answer.exceeded = p->exceeded.bytes;
    if (!phrase_buf_is_empty(&p->exceeded) && ox->head.level >= LEVEL_PHRASES) {
        answer.exceeded_phrase = pb_bytes(phrase_bytes(phrase_in(&p->exceeded)));
    }
    answer.counted_ms = ox->head.entry_ms;
    return pb_pack(&answer.base, result);
}

static uint8_t send_count_level(struct slice request)
{
    if (op_highest_field(request) >= 70) { /* passed_on */
        return LEVEL_PASSED_ON;
    }
    return LEVEL_QUEUE;
}

STORAGE_OP(send_count) = {
    .method = METHOD_SEND_COUNT,
    .level_of = send_count_level,
    .plan_bytes = sizeof(struct send_count_plan),
    .prepare = send_count_prepare,
    .commit = send_count_commit,
};
