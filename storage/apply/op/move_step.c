/* OpMoveStep: brings a move to its next state at the source: COPYING -> FENCED -> SEALED -> over, or from one of the
 * first two to ABORTING -> over. Other steps are refused, so that one proposed late changes nothing. A step to the
 * state that the move is in succeeds. ERR_NOTFOUND (no such move), ERR_STALE, ERR_INVAL; ERR_LOCKED: the fence has to
 * wait. */
#include "storage/apply/account/purge_queue.h"
#include "storage/apply/context/event_log.h"
#include "storage/apply/context/op.h"
#include "storage/apply/copy/cross_cause.h"
#include "storage/apply/queue/queue_work.h"
#include "storage/mailbox/fence_timeouts.h"
#include "storage/mailbox/moving.h"

#define FIELD_ARRIVAL 5

struct move_step_plan {
    bool there;                 /* the move is in that state already */
    struct op_account *account; /* NULL: the account is gone, and the move can only be aborted */
    struct move_row row;
};

static bool step_allowed(uint32_t from, uint32_t to)
{
    switch (to) {
    case MOVE_FENCED:
        return from == MOVE_COPYING;
    case MOVE_SEALED:
        return from == MOVE_FENCED;
    case MOVE_ABORTING:
        return from == MOVE_COPYING || from == MOVE_FENCED;
    default:
        return to == MOVE_OVER && (from == MOVE_SEALED || from == MOVE_ABORTING);
    }
}

/* Only live mailboxes are copied. Deleted ones have to be purged before. */
static enum err check_purged(struct op_context *ox, struct account_id a)
{
    struct key k;
    bool empty = true;
    key_shard(&k, &ox->store, SHARD_PURGE);
    key_u64(&k, a.v);
    TRY(store_range_empty(&ox->store, &k, &empty));
    if (!empty) {
        return ERR_LOCKED;
    }
    return OK;
}

static enum err check_account(struct op_context *ox, const Pb__OpMoveStep *req, const struct move_step_plan *p)
{
    uint32_t state = p->account == NULL ? ACCOUNT_REMOVED : p->account->row.state;
    if (req->state == MOVE_SEALED) {
        if (state != ACCOUNT_FENCED) {
            return ERR_STALE;
        }
        return OK;
    }
    if (req->state != MOVE_FENCED) {
        return OK;
    }
    if (state != ACCOUNT_LIVE) {
        return ERR_STALE;
    }
    if (p->account->row.uploads > 0 && !req->force) {
        return ERR_LOCKED;
    }
    return check_purged(ox, p->account->id);
}

static enum err move_step_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpMoveStep *req = request;
    struct move_step_plan *p = plan;
    ox->unrecorded = true; /* no record is needed: the state accepts each step only once */
    if (req->account == 0 || req->account != ox->head.account.v || req->id.len != MOVE_ID_BYTES) {
        return ERR_INVAL;
    }
    enum err e = move_get(&ox->store, ox->head.account, &p->row);
    if (e == ERR_NOTFOUND && req->state == MOVE_OVER) {
        p->there = true;
        return OK;
    }
    TRY(e);
    if (memcmp(p->row.id, req->id.data, MOVE_ID_BYTES) != 0) {
        return ERR_STALE;
    }
    if (p->row.state == req->state) {
        p->there = true;
        return OK;
    }
    if (!step_allowed(p->row.state, req->state)) {
        return ERR_STALE;
    }
    TRY(store_optional(op_account_any(ox, req->account, &p->account)));
    return check_account(ox, req, p);
}

/* The rows of an account that moved are purged when the move is over: by then the account lives at the destination. */
static enum err purge_moved(struct op_context *ox, const struct move_step_plan *p)
{
    struct purge_queued q = {.entry_ms = p->row.state_ms};
    if (p->row.state != MOVE_SEALED || p->account->row.state != ACCOUNT_MOVED) {
        return OK;
    }
    return purge_queue_put(&ox->store, p->account->id, 0, &q);
}

/* A fence that is given up sooner was cancelled by the operator, which says nothing about the account. */
static enum err fence_give_up(struct op_context *ox, const struct move_step_plan *p)
{
    struct op_account *a = p->account;
    a->row.state = ACCOUNT_LIVE;
    if (ox->head.level >= LEVEL_LEFT_BEHIND && ox->head.entry_ms > p->row.state_ms + MOVER_FENCE_MS_MAX) {
        TRY(fence_timeouts_add(&ox->store, a->id, a->row.used_messages));
    }
    return queue_announce_account(ox, a->id);
}

/* Changes the account with the move. */
static enum err change_account(struct op_context *ox, const struct move_step_plan *p, uint32_t to)
{
    struct op_account *a = p->account;
    if (a == NULL) {
        return OK;
    }
    if (to == MOVE_OVER) {
        return purge_moved(ox, p);
    }
    if (to == MOVE_ABORTING && a->row.state != ACCOUNT_FENCED) {
        return OK;
    }
    if (to == MOVE_FENCED) {
        a->row.state = ACCOUNT_FENCED;
        a->row.next_mailbox += ox->head.level >= LEVEL_CROSS_COPY; /* by which a restore tells the latest copy */
        TRY(cross_cause_fence_put(ox));
    } else if (to == MOVE_SEALED) {
        a->row.state = ACCOUNT_MOVED;
        a->row.inbox = p->row.to;
        /* A hint without a MODSEQ. Else frontends would go on looking for the account's lost hints in this shard. */
        TRY(event_log_push(ox->events, &(struct storage_event){.shard = ox->head.shard, .account = a->id}));
    } else {
        TRY(fence_give_up(ox, p));
    }
    a->dirty = true;
    return OK;
}

static enum err move_step_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpMoveStep *req = request;
    struct move_step_plan *p = plan;
    (void)result;
    if (p->there) {
        return OK;
    }
    ox->changed = true;
    TRY(change_account(ox, p, req->state));
    if (req->state == MOVE_OVER) {
        return move_del(&ox->store, ox->head.account);
    }
    p->row.state = req->state;
    p->row.state_ms = ox->head.entry_ms;
    return move_put(&ox->store, ox->head.account, &p->row);
}

static uint8_t move_step_level(struct slice request)
{
    if (op_highest_field(request) >= FIELD_ARRIVAL) {
        return LEVEL_ROLLING_BACKUPS;
    }
    return LEVEL_MOVES;
}

STORAGE_OP(move_step) = {
    .method = METHOD_MOVE_STEP,
    .gate = OP_GATE_OPEN,
    .level = LEVEL_MOVES,
    .level_of = move_step_level,
    .plan_bytes = sizeof(struct move_step_plan),
    .prepare = move_step_prepare,
    .commit = move_step_commit,
};
