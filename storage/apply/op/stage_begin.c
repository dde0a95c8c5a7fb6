/* OpStageBegin: reserves this entry's index for a body that will come in chunks. ERR_NOTFOUND, ERR_INVAL, ERR_LIMIT
 * (size; too many are open; what is expected does not fit into a budget now), ERR_QUOTA (it would not fit anyway). */
#include "storage/apply/context/quota.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/context/staging.h"
#include "storage/mailbox/remote.h"
#include "storage/queue/parcel.h"

struct stage_begin_plan {
    struct op_account *account;
    struct op_account *shard;
    uint32_t node; /* for a guest */
};

/* A delivery checks the quota of each recipient by itself. The account that the body is staged for is only one of them.
 * A REPLACE checks the difference. */
static bool has_own_quota_check(const struct op_context *ox, const Pb__OpStageBegin *req)
{
    return (req->away && ox->head.level >= LEVEL_COPIES_WAIT) || (req->replaces && ox->head.level >= LEVEL_APPEND);
}

static enum err stage_begin_check(const struct op_context *ox, const Pb__OpStageBegin *req,
                                  const struct stage_begin_plan *p)
{
    bool remote;
    if (req->size == 0) {
        return ERR_INVAL;
    }
    if (req->size > STAGE_BODY_BYTES_MAX || p->shard->row.uploads >= STAGE_SHARD_UPLOADS_MAX ||
        p->shard->row.staged_bytes + req->expected > STAGE_SHARD_BYTES_MAX) {
        return ERR_LIMIT;
    }
    if (p->account == p->shard) {
        return OK;
    }
    if (p->account->row.uploads >= STAGE_ACCOUNT_UPLOADS_MAX ||
        p->account->row.staged_bytes + req->expected > STAGE_ACCOUNT_BYTES_MAX) {
        return ERR_LIMIT;
    }
    /* The size is only an upper bound. The operation that uses the body checks what was staged. */
    if (has_own_quota_check(ox, req)) {
        return OK;
    }
    TRY(remote_is_remote(&ox->store, p->account->id, &remote));
    if (remote) { /* no quota applies to an import */
        return OK;
    }
    return quota_check(p->account, 1, 0);
}

/* A relay stages a body for a removed account when it delivers that account's queued mail to local users. */
static enum err removed_sender(struct op_context *ox, uint64_t account, struct op_account **out)
{
    bool none;
    TRY(parcel_none(&ox->store, (struct account_id){account}, &none));
    if (none) {
        return ERR_NOTFOUND;
    }
    return op_account_any(ox, account, out);
}

/* Deliveries, and the move itself, can stage a body here for an account that lives in another shard (adr/0010). */
static enum err own_account(struct op_context *ox, const Pb__OpStageBegin *req, struct op_account **out)
{
    struct op_account *a;
    if (req->account == 0 && ox->head.level >= LEVEL_QUEUE) { /* for mail that no account sends */
        return op_account_any(ox, 0, out);
    }
    enum err e = op_own_account(ox, req->account, out);
    if (e == ERR_NOTFOUND && req->away && ox->head.level >= LEVEL_REMOVED_SENDERS) {
        return removed_sender(ox, req->account, out);
    }
    if (e != ERR_MOVED || !req->away) {
        return e;
    }
    TRY(op_account_any(ox, req->account, &a));
    ox->unrecorded = false;
    *out = a;
    return OK;
}

static enum err stage_begin_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpStageBegin *req = request;
    struct stage_begin_plan *p = plan;
    TRY(own_account(ox, req, &p->account));
    TRY(op_account_any(ox, 0, &p->shard));
    if (ox->guest != NULL) {
        struct op_mailbox *m;
        TRY(op_mailbox_named(ox, p->account, req->mailbox, &m));
        p->node = m->row.node;
        TRY(stage_half_room(ox, req->account, req->expected));
    }
    return stage_begin_check(ox, req, p);
}

static enum err stage_begin_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpStageBegin *req = request;
    const struct stage_begin_plan *p = plan;
    Pb__OpStageBeginResult answer = PB__OP_STAGE_BEGIN_RESULT__INIT;
    TRY(stage_reserve(ox, req->account, p->node, req->size));
    answer.staged_index = ox->pos.index;
    return pb_pack(&answer.base, result);
}

STORAGE_OP(stage_begin) = {
    .method = METHOD_STAGE_BEGIN,
    .access = {.needs = {{.name = "mailbox", .all = RIGHT_INSERT}}},
    .grows = true,
    .gate = OP_GATE_AWAY,
    .level = LEVEL_APPEND,
    .level_field = 5, /* replaces */
    .plan_bytes = sizeof(struct stage_begin_plan),
    .prepare = stage_begin_prepare,
    .commit = stage_begin_commit,
};
