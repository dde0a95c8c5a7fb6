/* OpQueueSwitch: holds or releases an account; with account 0 it stops or starts the shard's queue. A further hold only
 * changes the reason. An account that is released has its full allowance again. ERR_NOTFOUND, ERR_INVAL. */
#include "storage/apply/context/webhook_event.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/apply/queue/queue_limits.h"
#include "storage/mailbox/secret.h"
#include "storage/queue/hold.h"

struct queue_switch_plan {
    struct op_account *account;
    struct hold hold;
    char *reason;
};

static enum err queue_switch_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpQueueSwitch *req = request;
    struct queue_switch_plan *p = plan;
    if (req->account == 0) {
        TRY(op_account_any(ox, 0, &p->account));
    } else {
        TRY(op_own_account(ox, req->account, &p->account));
    }
    TRY(hold_get(&ox->store, p->account->id, &p->hold));
    const char *reason = req->reason[0] != '\0' ? req->reason : "the operator's decision";
    return queue_text(ox, reason, QUEUE_REPLY_BYTES_MAX, &p->reason);
}

static enum err trace_account(struct op_context *ox, const struct queue_switch_plan *p, Pb__TraceEvent__Kind kind)
{
    struct secret secret;
    struct trace event = {.kind = kind, .ms = ox->head.entry_ms, .reason = p->reason};
    TRY(store_required(secret_get(&ox->store, p->account->id, &secret)));
    event.account_name = arena_slice_str(ox->arena, secret.name);
    TRY_ALLOC(event.account_name);
    event.for_users = ox->head.level >= LEVEL_TRACE_USERS;
    return trace_append(&ox->store, &ox->trace_end, &event);
}

static enum err switch_off(struct op_context *ox, const struct queue_switch_plan *p)
{
    uint64_t since_ms = p->hold.on ? p->hold.since_ms : ox->head.entry_ms;
    TRY(hold_put(&ox->store, p->account->id, since_ms, slice_str(p->reason)));
    if (p->account->id.v == 0) {
        p->account->dirty = true; /* it may have no row yet */
        return OK;
    }
    if (!p->hold.on) {
        TRY(webhook_event_hold(ox, p->account->id, p->reason));
    }
    return trace_account(ox, p, PB__TRACE_EVENT__KIND__ACCOUNT_HELD);
}

static enum err switch_on(struct op_context *ox, const struct queue_switch_plan *p)
{
    TRY(hold_del(&ox->store, p->account->id));
    if (p->account->id.v == 0) {
        return OK;
    }
    TRY(queue_limits_reset(ox, p->account->id));
    return trace_account(ox, p, PB__TRACE_EVENT__KIND__ACCOUNT_RELEASED);
}

static enum err queue_switch_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpQueueSwitch *req = request;
    const struct queue_switch_plan *p = plan;
    (void)result;
    if (!req->stop && !p->hold.on) {
        return OK;
    }
    ox->changed = true;
    TRY(queue_announce_account(ox, p->account->id));
    if (req->stop) {
        return switch_off(ox, p);
    }
    return switch_on(ox, p);
}

STORAGE_OP(queue_switch) = {
    .method = METHOD_QUEUE_SWITCH,
    .level = LEVEL_QUEUE,
    .plan_bytes = sizeof(struct queue_switch_plan),
    .prepare = queue_switch_prepare,
    .commit = queue_switch_commit,
};
