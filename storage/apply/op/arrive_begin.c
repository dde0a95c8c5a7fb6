/* OpArriveBegin: begins to copy an account that moves here from another shard. Sent again with the same id it answers
 * how far the copy is, so that a new leader of the source can go on. An incomplete copy with another id is given up.
 * ERR_EXISTS: the account lives here. ERR_LOCKED: rows of an earlier stay or copy have to be purged first. */
#include "storage/apply/account/purge_queue.h"
#include "storage/apply/context/op.h"
#include "storage/apply/purge_steps.h"
#include "storage/mailbox/moving.h"

enum arrival_step {
    BEGINS,   /* a new account */
    RETURNS,  /* the same, and the account has lived here before: its row is still here */
    GOES_ON,  /* the copy has begun already */
    GIVES_UP, /* deletes the copy of another move */
};

struct arrive_begin_plan {
    enum arrival_step step;
    struct op_account *account; /* NULL: there is none */
    struct arrival_row row;
};

static enum err check_there(struct op_context *ox, const Pb__OpArriveBegin *req, struct arrive_begin_plan *p)
{
    bool gone = false;
    switch (p->account->row.state) {
    case ACCOUNT_ARRIVING:
    case ACCOUNT_ARRIVED:
        TRY(store_required(arrival_get(&ox->store, p->account->id, &p->row)));
        if (memcmp(p->row.id, req->id.data, MOVE_ID_BYTES) == 0) {
            p->step = GOES_ON;
            return OK;
        }
        if (p->row.ready) {
            return ERR_LOCKED; /* the source may have sealed the account */
        }
        p->step = GIVES_UP;
        return OK;
    case ACCOUNT_MOVED:
    case ACCOUNT_CANCELLED:
        TRY(moving_account_bare(&ox->store, p->account->id, &gone));
        if (!gone) {
            return ERR_LOCKED;
        }
        p->step = RETURNS;
        return OK;
    case ACCOUNT_LIVE:
    case ACCOUNT_FENCED:
        return ERR_EXISTS;
    default:
        return ERR_LOCKED;
    }
}

static enum err arrive_begin_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpArriveBegin *req = request;
    struct arrive_begin_plan *p = plan;
    ox->unrecorded = true; /* no record is needed: done twice it has the same effect */
    if (req->account == 0 || req->account != ox->head.account.v || req->id.len != MOVE_ID_BYTES ||
        req->from == ox->head.shard.v || ox->head.shard.v == 0) {
        return ERR_INVAL;
    }
    p->step = BEGINS;
    enum err e = op_account_any(ox, req->account, &p->account);
    if (e == ERR_NOTFOUND) {
        p->account = NULL;
        return OK;
    }
    TRY(e);
    return check_there(ox, req, p);
}

/* The account has lived here before. Its row is still there, and may be queued for a purge. */
static enum err account_reuse(struct op_context *ox, const Pb__OpArriveBegin *req, struct op_account *a)
{
    struct purge_queued q;
    a->row.state = ACCOUNT_ARRIVING;
    a->row.inbox = req->from;
    a->dirty = true;
    enum err e = purge_queue_get(&ox->store, a->id, 0, &q);
    if (e != OK) {
        return store_optional(e);
    }
    return purge_queue_del(&ox->store, a->id, 0);
}

static enum err account_new(struct op_context *ox, const Pb__OpArriveBegin *req, struct op_account **out)
{
    struct account_row row;
    memset(&row, 0, sizeof(row));
    row.version = ROW_VERSION;
    row.state = ACCOUNT_ARRIVING;
    row.created_ms = ox->head.entry_ms;
    row.inbox = req->from;
    TRY(op_account_add(ox, req->account, &row, out));
    (*out)->dirty = true;
    return OK;
}

static enum err begin_arrival(struct op_context *ox, const Pb__OpArriveBegin *req, struct arrive_begin_plan *p)
{
    p->row = (struct arrival_row){.version = ROW_VERSION, .from = req->from, .started_ms = ox->head.entry_ms};
    memcpy(p->row.id, req->id.data, MOVE_ID_BYTES);
    if (p->step == RETURNS) {
        TRY(account_reuse(ox, req, p->account));
    } else {
        TRY(account_new(ox, req, &p->account));
    }
    return arrival_put(&ox->store, p->account->id, &p->row);
}

static enum err arrive_begin_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpArriveBegin *req = request;
    struct arrive_begin_plan *p = plan;
    Pb__OpArriveBeginResult answer = PB__OP_ARRIVE_BEGIN_RESULT__INIT;
    if (p->step == GIVES_UP) {
        ox->changed = true;
        TRY(purge_cancel_arrival(ox, p->account));
        answer.last_email = UINT64_MAX; /* nothing begins until the old copy is gone */
        return pb_pack(&answer.base, result);
    }
    if (p->step != GOES_ON) {
        ox->changed = true;
        TRY(begin_arrival(ox, req, p));
    }
    answer.last_email = p->row.last_email;
    answer.ready = p->row.ready != 0;
    answer.cursor = pb_bytes(slice_make(p->row.cursor, p->row.cursor_bytes));
    return pb_pack(&answer.base, result);
}

STORAGE_OP(arrive_begin) = {
    .method = METHOD_ARRIVE_BEGIN,
    .gate = OP_GATE_OPEN,
    .grows = true,
    .level = LEVEL_MOVES,
    .plan_bytes = sizeof(struct arrive_begin_plan),
    .prepare = arrive_begin_prepare,
    .commit = arrive_begin_commit,
};
