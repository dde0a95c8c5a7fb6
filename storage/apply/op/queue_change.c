/* OpQueueChange: an operator holds, releases, retries, drops or bounces parcels. A lease is never ended by it, since
 * the relay may be sending: the order waits in the parcel for the end of the attempt. Parcels that are gone, and those
 * that the command does not apply to, are left out. For handoffs see apply/delivery/handoff_change.h. ERR_INVAL,
 * ERR_LIMIT. */
#include "storage/apply/delivery/handoff_change.h"
#include "storage/apply/queue/queue_failure.h"
#include "storage/apply/queue/queue_lifetime.h"

#define CHANGE_PARCELS_MAX 1000

struct command {
    bool (*applies)(const struct parcel_row *row);
    enum err (*run)(struct queue_parcel *p, const struct command *c, const char *reason);
    const char *reason; /* when the request gives none */
    enum parcel_command command;
    const char *status; /* of the order's reply */
};

static bool may_hold(const struct parcel_row *row)
{
    return !parcel_is_notice(row) && row->state != PARCEL_HELD && row->command == PARCEL_COMMAND_NONE;
}

static bool may_release(const struct parcel_row *row)
{
    return row->state == PARCEL_HELD || row->command == PARCEL_COMMAND_HOLD;
}

static bool may_retry(const struct parcel_row *row)
{
    return row->state == PARCEL_WAITING;
}

static bool may_drop(const struct parcel_row *row)
{
    return row->command != PARCEL_COMMAND_DROP;
}

static bool may_bounce(const struct parcel_row *row)
{
    return !parcel_is_notice(row) && !queue_is_undeliverable(row) && row->command != PARCEL_COMMAND_BOUNCE;
}

static enum err give_command(struct queue_parcel *p, const struct command *c, const char *reason)
{
    p->row.command = (uint8_t)c->command;
    TRY(queue_reply_new(p->mail.q->ox, c->status, reason, &p->content->reply));
    if (p->row.state == PARCEL_LEASED) {
        return OK;
    }
    return queue_parcel_obey(p);
}

static enum err release_parcel(struct queue_parcel *p, const struct command *c, const char *reason)
{
    (void)c;
    p->row.command = PARCEL_COMMAND_NONE;
    if (!parcel_is_notice(&p->row)) { /* a promotion holds notices too */
        p->content->reply = NULL;
    }
    if (queue_is_undeliverable(&p->row)) {
        p->row.site = queue_undeliverable_site(p);
    }
    if (p->row.state == PARCEL_HELD) {
        queue_schedule(&p->mail, 0, &p->row);
    }
    return queue_parcel_trace(p, p->left, (struct trace){.kind = PB__TRACE_EVENT__KIND__RELEASED, .reason = reason});
}

static enum err retry_parcel(struct queue_parcel *p, const struct command *c, const char *reason)
{
    (void)c;
    queue_schedule(&p->mail, 0, &p->row);
    if (p->row.state != PARCEL_READY) {
        return ERR_STALE; /* its sender wants it to leave later */
    }
    return queue_parcel_trace(p, p->left, (struct trace){.kind = PB__TRACE_EVENT__KIND__RETRIED, .reason = reason});
}

static const struct command commands[] = {
    [PB__OP_QUEUE_CHANGE__HOW__HOLD] = {may_hold, give_command, "held by the operator", PARCEL_COMMAND_HOLD,
                                        QUEUE_STATUS_HELD},
    [PB__OP_QUEUE_CHANGE__HOW__RELEASE] = {may_release, release_parcel, "", PARCEL_COMMAND_NONE, ""},
    [PB__OP_QUEUE_CHANGE__HOW__RETRY] = {may_retry, retry_parcel, "", PARCEL_COMMAND_NONE, ""},
    [PB__OP_QUEUE_CHANGE__HOW__DROP] = {may_drop, give_command, "dropped by the operator", PARCEL_COMMAND_DROP,
                                        "5.0.0"},
    [PB__OP_QUEUE_CHANGE__HOW__BOUNCE] = {may_bounce, give_command, "returned by the operator", PARCEL_COMMAND_BOUNCE,
                                          "5.0.0"},
};

struct queue_change_plan {
    const struct command *command;
    char *reason;
    struct slice recipient;
    bool has_handoffs;
};

static enum err queue_change_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpQueueChange *req = request;
    struct queue_change_plan *p = plan;
    if ((size_t)req->how >= sizeof(commands) / sizeof(commands[0])) {
        return ERR_INVAL;
    }
    if (req->n_refs > CHANGE_PARCELS_MAX) {
        return ERR_LIMIT;
    }
    p->has_handoffs = req->n_handoffs > 0 && ox->head.level >= LEVEL_HANDOFF_CHANGE;
    if (p->has_handoffs && req->n_handoffs > QUEUE_CHANGE_HANDOFFS_MAX) {
        return ERR_LIMIT;
    }
    if (p->has_handoffs && req->script_owner[0] != '\0' && req->how != PB__OP_QUEUE_CHANGE__HOW__HOLD) {
        return ERR_INVAL;
    }
    p->recipient = slice_str(req->recipient);
    p->command = &commands[req->how];
    const char *reason = req->reason[0] != '\0' ? req->reason : p->command->reason;
    return queue_text(ox, reason, QUEUE_REPLY_BYTES_MAX, &p->reason);
}

/* Moves the recipient to a parcel of its own, which p is afterwards. A leased parcel cannot be split: its relay commits
 * the result under the old number. */
static enum err single_out(struct queue_parcel *p, struct slice address)
{
    Pb__QueueRcpt *rcpts[QUEUE_PARCEL_RCPTS_MAX];
    Pb__QueueParcel own = *p->content;
    struct parcel_id id = {p->id.account, p->id.email, p->mail.row.next_parcel};
    struct rcpt_set others = p->left;
    struct parcel found;
    own.rcpts = rcpts;
    own.n_rcpts = 0;
    for (size_t i = 0; i < p->content->n_rcpts; i++) {
        if (slice_ieq_str(address, p->content->rcpts[i]->address)) {
            rcpts[own.n_rcpts++] = p->content->rcpts[i];
            others.bits &= ~(UINT64_C(1) << i);
        }
    }
    if (own.n_rcpts == 0) {
        return ERR_NOTFOUND;
    }
    if (others.bits == 0) {
        return OK;
    }
    if (p->row.state == PARCEL_LEASED) {
        return ERR_UNAVAILABLE;
    }
    p->left = others;
    TRY(queue_mail_add(&p->mail, p->row, &own));
    TRY(queue_parcel_close(p));
    TRY(parcel_get(p->mail.q->store, id, &found));
    return queue_parcel_open(p->mail.q, &found, p);
}

/* An error that is not the store's: the parcel stays as it is. */
static enum err change_one(struct queue_work *q, const struct queue_change_plan *plan, const Pb__QueueRef *ref,
                           Pb__OpQueueChangeResult *answer)
{
    struct op_account *a;
    struct parcel found;
    struct queue_parcel p;
    TRY(queue_account(q->ox, ref->account, &a));
    TRY(parcel_get(q->store, parcel_id_of(ref), &found));
    if (!plan->command->applies(&found.row)) {
        return ERR_STALE;
    }
    TRY(queue_parcel_open(q, &found, &p));
    if (plan->recipient.n > 0) {
        TRY(single_out(&p, plan->recipient));
    }
    TRY(plan->command->run(&p, plan->command, plan->reason));
    if (p.row.command != PARCEL_COMMAND_NONE) {
        answer->pending++;
    } else {
        answer->parcels++;
        answer->recipients += p.stored.recipients;
    }
    return queue_parcel_close(&p);
}

static enum err queue_change_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpQueueChange *req = request;
    const struct queue_change_plan *p = plan;
    Pb__OpQueueChangeResult answer = PB__OP_QUEUE_CHANGE_RESULT__INIT;
    struct queue_work q;
    TRY(queue_work_begin(&q, ox));
    for (size_t i = 0; i < req->n_refs; i++) {
        enum err e = change_one(&q, p, req->refs[i], &answer);
        if (op_error_is_fatal(e)) {
            return e;
        }
        answer.busy += e == ERR_UNAVAILABLE || e == ERR_MOVED;
    }
    if (p->has_handoffs) {
        TRY(handoffs_change(&q, req, p->reason, &answer));
    }
    TRY(queue_work_end(&q));
    return pb_pack(&answer.base, result);
}

static uint8_t queue_change_level(struct slice request)
{
    return op_highest_field(request) >= 5 ? LEVEL_HANDOFF_CHANGE : LEVEL_QUEUE; /* handoffs */
}

STORAGE_OP(queue_change) = {
    .method = METHOD_QUEUE_CHANGE,
    .level_of = queue_change_level,
    .plan_bytes = sizeof(struct queue_change_plan),
    .prepare = queue_change_prepare,
    .commit = queue_change_commit,
};
