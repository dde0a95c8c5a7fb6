/* OpQueueReport: the results of leased parcels, from their relay; and from the leader, which parcels have aged and
 * which leases have lapsed. Each result has a receipt of its own, so that none keeps the others from being taken. A
 * delivery counts however late its result comes, but see source_turn_check_late; all else only while its lease is
 * open. ERR_LIMIT. */
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "storage/apply/queue/queue_failure.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/apply/queue/queue_limits.h"
#include "storage/apply/queue/source_turn.h"
#include "storage/queue/hold.h"

#define OVERDUE_RETRY_MS_MIN 5000 /* the expiry scan has to find the parcel between two leases */

/* One result in work. Its functions give ERR_STALE when it comes too late. */
struct result_step {
    struct queue_work *q;
    const Pb__QueueResult *result;
    Pb__QueueReceipt *receipt;
    struct parcel found;
    bool open; /* the reporter holds the parcel's lease */
};

static enum err queue_report_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpQueueReport *req = request;
    (void)plan;
    ox->unrecorded = true; /* no record is needed: a parcel's state shows whether its result was taken */
    if (req->n_results > QUEUE_BATCH_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

/* --- outcomes --- */

static struct rcpt_set named_by(const Pb__QueueOutcome *o, const Pb__QueueParcel *content, struct rcpt_set among)
{
    uint64_t bits = 0;
    for (size_t i = 0; i < content->n_rcpts; i++) {
        for (size_t k = 0; k < o->n_rcpts; k++) {
            bits |= (uint64_t)(o->rcpts[k] == content->rcpts[i]->n) << i;
        }
    }
    return (struct rcpt_set){bits & among.bits};
}

static enum err outcome_delivered(const struct result_step *r, struct queue_parcel *p, const Pb__QueueOutcome *o,
                                  struct rcpt_set who)
{
    Pb__QueueReply *reply;
    TRY(queue_reply_copy(r->q->ox, o->reply, "2.0.0", &reply));
    struct trace event = {.kind = PB__TRACE_EVENT__KIND__DELIVERED, .reply = reply, .tls = r->result->tls};
    TRY(queue_parcel_trace(p, who, event));
    p->left.bits &= ~who.bits;
    if (parcel_is_source_mail(&p->row)) {
        return queue_parcel_notify(p, who, PB__QUEUE_ACTION__ACTION_DELIVERED, reply);
    }
    if (o->passed_dsn && (p->mail.row.flags & QUEUE_FLAG_BY_TRACE) == 0) {
        return OK;
    }
    return queue_parcel_notify(p, who, PB__QUEUE_ACTION__ACTION_RELAYED, reply);
}

static enum err outcome_failed(const struct result_step *r, struct queue_parcel *p, const Pb__QueueOutcome *o,
                               struct rcpt_set who)
{
    Pb__QueueReply *reply;
    TRY(queue_reply_copy(r->q->ox, o->reply, "5.0.0", &reply));
    struct trace event = {.kind = PB__TRACE_EVENT__KIND__FAILED, .reply = reply, .tls = r->result->tls};
    TRY(queue_parcel_trace(p, who, event));
    p->left.bits &= ~who.bits;
    TRY(queue_parcel_notify(p, who, PB__QUEUE_ACTION__ACTION_FAILED, reply));
    if (o->own_block && r->q->ox->head.level >= LEVEL_OWN_BLOCKS) {
        return OK;
    }
    return queue_limits_count_failed(&p->mail, (uint32_t)__builtin_popcountll(who.bits), &r->receipt->held);
}

static enum err outcome_deferred(const struct result_step *r, struct queue_parcel *p, const Pb__QueueOutcome *o,
                                 struct rcpt_set who)
{
    Pb__QueueReply *reply;
    TRY(queue_reply_copy(r->q->ox, o->reply, "4.0.0", &reply));
    if (p->row.command == PARCEL_COMMAND_NONE) { /* else the reply holds the command's reason */
        p->content->reply = reply;
    }
    struct trace event = {
        .kind = PB__TRACE_EVENT__KIND__DEFERRED, .reply = reply, .tls = r->result->tls, .due_ms = p->row.due_ms};
    return queue_parcel_trace(p, who, event);
}

/* The first outcome that names a recipient counts. */
static enum err take_outcomes(const struct result_step *r, struct queue_parcel *p)
{
    struct rcpt_set undecided = p->left;
    for (size_t i = 0; i < r->result->n_outcomes; i++) {
        const Pb__QueueOutcome *o = r->result->outcomes[i];
        struct rcpt_set who = named_by(o, p->content, undecided);
        undecided.bits &= ~who.bits;
        if (who.bits == 0) {
            continue;
        }
        if (o->result == PB__QUEUE_OUTCOME__RESULT__DELIVERED) {
            TRY(outcome_delivered(r, p, o, who));
        } else if ((r->open || planted(PLANT_QUEUE_OLD_FAILURE)) && o->result == PB__QUEUE_OUTCOME__RESULT__FAILED) {
            TRY(outcome_failed(r, p, o, who));
        } else if (r->open) {
            TRY(outcome_deferred(r, p, o, who));
        }
    }
    return OK;
}

/* A notice keeps its reply, which is what the sender is to be told. */
static enum err take_notice_outcome(const struct result_step *r, struct queue_parcel *p)
{
    if (r->result->n_outcomes == 0 || r->result->outcomes[0]->result != PB__QUEUE_OUTCOME__RESULT__FAILED) {
        return OK;
    }
    const Pb__QueueReply *reply = r->result->outcomes[0]->reply;
    if (r->q->ox->head.level >= LEVEL_NOTICES && reply != NULL && strcmp(reply->status, "5.7.1") == 0) {
        return queue_parcel_drop(p, "the sender's script has rejected the notice");
    }
    if (p->content->for_owner) {
        return queue_failure_of_notice(p, "there is no account to tell");
    }
    return queue_failure_of_notice(p, "there is no sender to tell");
}

/* --- the end of a lease --- */

static enum err lease_end(const struct result_step *r, struct queue_parcel *p)
{
    uint64_t site = r->result->site;
    TRY(queue_parcel_open(r->q, &r->found, p));
    if (site > QUEUE_SITE_NOTICES && site != p->row.site && !parcel_is_notice(&p->row) &&
        !parcel_is_source_mail(&p->row)) {
        p->row.site = site;
        p->row.passed = 1;
    }
    queue_schedule(&p->mail, r->result->retry_ms, &p->row);
    return OK;
}

/* Does what had to wait while the parcel was leased, and closes it. */
static enum err catch_up(struct queue_parcel *p)
{
    struct hold stop = {.on = false};
    TRY(queue_parcel_obey(p));
    if (p->left.bits != 0) {
        TRY(hold_get_switch(p->mail.q->store, &stop));
    }
    if (!stop.on) {
        TRY(queue_parcel_age(p));
    }
    return queue_parcel_close(p);
}

/* For a lease that has ended without an attempt. An expiry is left to the scheduler, which may grant a last one after
 * retry_ms. */
static enum err catch_up_untried(struct queue_parcel *p, uint64_t retry_ms)
{
    const struct queue_work *q = p->mail.q;
    if (q->ox->head.level < LEVEL_LAST_ATTEMPT || q->now_ms < p->row.expires_ms || parcel_is_source_mail(&p->row)) {
        return catch_up(p);
    }
    if (retry_ms != 0) { /* queue_schedule has cut it at the expiry */
        p->row.state = PARCEL_WAITING;
        p->row.due_ms = q->now_ms + retry_ms;
    }
    TRY(queue_parcel_obey(p));
    return queue_parcel_close(p);
}

/* --- results --- */

static enum err result_tried_late(const struct result_step *r)
{
    struct queue_parcel p;
    if (parcel_is_notice(&r->found.row) || r->result->ref->attempt > r->found.row.attempt) {
        return ERR_STALE;
    }
    TRY(queue_parcel_open(r->q, &r->found, &p));
    if (parcel_is_source_mail(&p.row)) {
        TRY(source_turn_check_late(&p));
    }
    TRY(take_outcomes(r, &p));
    TRY(queue_parcel_close(&p));
    return ERR_STALE;
}

static enum err result_tried(const struct result_step *r)
{
    struct queue_parcel p;
    if (!r->open) {
        return result_tried_late(r);
    }
    TRY(lease_end(r, &p));
    p.row.silent = 0;
    p.row.passed = 0;
    if (parcel_is_notice(&p.row)) {
        TRY(take_notice_outcome(r, &p));
    } else {
        TRY(take_outcomes(r, &p));
    }
    if (!parcel_is_source_mail(&p.row)) {
        return catch_up(&p);
    }
    p.content->in_doubt = p.content->in_doubt || r->result->in_doubt;
    TRY(catch_up(&p));
    return source_turn_tried(r->q, r->result);
}

/* The end moves forward whatever the clock does: the leader tells a renewed lease from a lapsed one by it. */
static enum err result_renew(const struct result_step *r)
{
    struct parcel_row row = r->found.row;
    if (!r->open) {
        return ERR_STALE;
    }
    row.lease_ms = u32_max(r->result->retry_ms, 1);
    row.due_ms = u64_max(r->q->now_ms + row.lease_ms, row.due_ms + 1);
    return queue_row_update(r->q, &r->found, &row);
}

static enum err result_release(const struct result_step *r)
{
    struct queue_parcel p;
    if (!r->open) {
        return ERR_STALE;
    }
    TRY(lease_end(r, &p));
    p.row.silent--;                           /* nothing was tried, so earlier silence still counts */
    if (p.row.passed > r->found.row.passed) { /* at most once between two attempts */
        return catch_up_untried(&p, 0);
    }
    return catch_up_untried(&p, u32_max(r->result->retry_ms, OVERDUE_RETRY_MS_MIN));
}

static enum err result_aged(const struct result_step *r)
{
    struct queue_parcel p;
    if (r->found.row.state == PARCEL_LEASED || r->q->now_ms < parcel_aged_ms(&r->found.row)) {
        return ERR_STALE;
    }
    TRY(queue_parcel_open(r->q, &r->found, &p));
    return catch_up(&p);
}

static enum err result_lapsed(const struct result_step *r)
{
    struct queue_parcel p;
    if (!parcel_is_leased(&r->found.row, r->result->ref) || r->found.row.due_ms != r->result->due_ms) {
        return ERR_STALE;
    }
    TRY(lease_end(r, &p));
    struct trace event = {.kind = PB__TRACE_EVENT__KIND__DEFERRED,
                          .reason = "the relay has not reported how its attempt ended",
                          .due_ms = p.row.due_ms};
    if (!parcel_is_notice(&p.row)) {
        TRY(queue_parcel_trace(&p, p.left, event));
    }
    p.content->in_doubt = parcel_is_source_mail(&p.row);
    if (p.row.silent == 1) {
        return catch_up_untried(&p, 0);
    }
    return catch_up(&p);
}

static enum err (*const handlers[])(const struct result_step *r) = {
    [PB__QUEUE_RESULT__WHAT__TRIED] = result_tried,     [PB__QUEUE_RESULT__WHAT__RENEW] = result_renew,
    [PB__QUEUE_RESULT__WHAT__RELEASE] = result_release, [PB__QUEUE_RESULT__WHAT__AGED] = result_aged,
    [PB__QUEUE_RESULT__WHAT__LAPSED] = result_lapsed,
};

static enum err result_one(struct result_step *r, uint64_t holder)
{
    const Pb__QueueRef *ref = r->result->ref;
    struct op_account *a;
    if (ref == NULL || (size_t)r->result->what >= sizeof(handlers) / sizeof(handlers[0])) {
        return ERR_INVAL;
    }
    enum err e = queue_account(r->q->ox, ref->account, &a);
    if (e == ERR_MOVED) {
        r->receipt->shard = a->row.inbox;
    }
    TRY(e);
    TRY(parcel_get(r->q->store, parcel_id_of(ref), &r->found));
    r->open = parcel_is_leased(&r->found.row, ref) && r->found.row.holder == holder;
    return handlers[r->result->what](r);
}

static Pb__QueueReceipt__Status receipt_status(enum err e)
{
    if (e == ERR_UNAVAILABLE) {
        return PB__QUEUE_RECEIPT__STATUS__LATER;
    }
    if (e == ERR_MOVED) {
        return PB__QUEUE_RECEIPT__STATUS__MOVED;
    }
    return e == OK ? PB__QUEUE_RECEIPT__STATUS__TAKEN : PB__QUEUE_RECEIPT__STATUS__STALE;
}

static enum err queue_report_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpQueueReport *req = request;
    Pb__OpQueueReportResult answer = PB__OP_QUEUE_REPORT_RESULT__INIT;
    Pb__QueueReceipt receipts[QUEUE_BATCH_MAX];
    Pb__QueueReceipt *list[QUEUE_BATCH_MAX];
    struct queue_work q;
    (void)plan;
    TRY(queue_work_begin(&q, ox));
    for (size_t i = 0; i < req->n_results; i++) {
        struct result_step r = {.q = &q, .result = req->results[i], .receipt = &receipts[i]};
        pb__queue_receipt__init(r.receipt);
        enum err e = result_one(&r, req->holder);
        if (op_error_is_fatal(e)) {
            return e;
        }
        r.receipt->status = receipt_status(e);
        list[i] = r.receipt;
    }
    TRY(queue_work_end(&q));
    answer.receipts = list;
    answer.n_receipts = req->n_results;
    return pb_pack(&answer.base, result);
}

STORAGE_OP(queue_report) = {
    .method = METHOD_QUEUE_REPORT,
    .gate = OP_GATE_OPEN,
    .level = LEVEL_QUEUE,
    .prepare = queue_report_prepare,
    .commit = queue_report_commit,
};
