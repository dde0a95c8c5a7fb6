/* OpMoveStart: begins to move an account to another shard. From then on the source's leader drives the move (moving.h).
 * An account that is moving there already is fine. ERR_NOTFOUND, ERR_INVAL (shard), ERR_EXISTS (it moves to another
 * shard), ERR_LIMIT (too many accounts are moving). */
#include "storage/apply/context/op.h"
#include "storage/mailbox/moving.h"

struct move_start_plan {
    struct op_account *account;
    bool moving;
};

static enum err check_other(struct op_context *ox, const Pb__OpMoveStart *req, struct move_start_plan *p)
{
    struct move_row row;
    uint32_t n = 0;
    enum err e = move_get(&ox->store, p->account->id, &row);
    if (e == ERR_NOTFOUND) {
        TRY(move_count(&ox->store, &n));
        if (n >= MOVES_MAX) {
            return ERR_LIMIT;
        }
        return OK;
    }
    TRY(e);
    if (row.to != req->to || row.state == MOVE_ABORTING) {
        return ERR_EXISTS;
    }
    p->moving = true;
    return OK;
}

static enum err move_start_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpMoveStart *req = request;
    struct move_start_plan *p = plan;
    if (req->to == 0 || req->to > op_shards_max(ox) || req->to == ox->head.shard.v || ox->head.shard.v == 0) {
        return ERR_INVAL;
    }
    TRY(op_own_account(ox, req->account, &p->account));
    return check_other(ox, req, p);
}

static enum err move_start_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpMoveStart *req = request;
    const struct move_start_plan *p = plan;
    (void)result;
    if (p->moving) {
        return OK;
    }
    struct move_row row = {.version = ROW_VERSION,
                           .state = MOVE_COPYING,
                           .to = req->to,
                           .started_ms = ox->head.entry_ms,
                           .state_ms = ox->head.entry_ms};
    struct u128 id = op_new_id(ox);
    memcpy(row.id, id.b, sizeof(row.id));
    ox->changed = true;
    return move_put(&ox->store, p->account->id, &row);
}

STORAGE_OP(move_start) = {
    .method = METHOD_MOVE_START,
    .grows = true,
    .level = LEVEL_MOVES,
    .plan_bytes = sizeof(struct move_start_plan),
    .prepare = move_start_prepare,
    .commit = move_start_commit,
};
