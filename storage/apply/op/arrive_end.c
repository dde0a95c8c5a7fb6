/* OpArriveEnd: ends the copy of an account that moves here. READY brings the account's row, and counts and a checksum
 * of what was sent: if they differ from what is here, ERR_STALE. ACTIVATE: the account lives here from now on. CANCEL:
 * the copy is given up and purged. ACTIVATE and CANCEL of an unknown move were done before, and succeed. */
#include "storage/apply/account/purge_queue.h"
#include "storage/apply/context/op.h"
#include "storage/apply/copy/cross_cause.h"
#include "storage/apply/queue/queue_work.h"
#include "storage/mailbox/moving.h"

struct arrive_end_plan {
    bool over;
    struct op_account *account;
    struct arrival_row arrival;
    struct account_row row; /* READY */
};

static enum err check_ready(const Pb__OpArriveEnd *req, struct arrive_end_plan *p)
{
    if (req->row.len != sizeof(p->row)) {
        return ERR_INVAL;
    }
    memcpy(&p->row, req->row.data, sizeof(p->row));
    if (p->row.version != ROW_VERSION || p->row.dedupe_from > p->row.dedupe_to) {
        return ERR_INVAL;
    }
    bool same = p->arrival.emails == req->emails && p->arrival.rows == req->rows && p->arrival.crc == req->crc;
    if (!same || p->arrival.last_email >= p->row.next_email) {
        return ERR_STALE;
    }
    return OK;
}

static enum err arrive_end_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpArriveEnd *req = request;
    struct arrive_end_plan *p = plan;
    enum err e = op_arrival(ox, req->account, req->id, &p->account, &p->arrival);
    if (e == ERR_STALE && req->how != PB__OP_ARRIVE_END__HOW__READY) {
        p->over = true;
        return OK;
    }
    TRY(e);
    switch ((int)req->how) {
    case PB__OP_ARRIVE_END__HOW__READY:
        return check_ready(req, p);
    case PB__OP_ARRIVE_END__HOW__ACTIVATE:
        if (!p->arrival.ready) {
            return ERR_STALE;
        }
        return OK;
    case PB__OP_ARRIVE_END__HOW__CANCEL:
        return OK;
    default:
        return ERR_INVAL;
    }
}

/* Takes over the source's row, but keeps this shard's uploads. If the account has lived here before, this shard has
 * records of its requests: the range of their buckets then covers those of both rows. */
static void take_row(struct account_row *own, const struct account_row *from)
{
    struct account_row row = *from;
    row.state = ACCOUNT_ARRIVED;
    row.staged_bytes = own->staged_bytes;
    row.uploads = own->uploads;
    if (own->dedupe_to != 0) {
        if (row.dedupe_to == 0 || own->dedupe_from < row.dedupe_from) {
            row.dedupe_from = own->dedupe_from;
        }
        if (own->dedupe_to > row.dedupe_to) {
            row.dedupe_to = own->dedupe_to;
        }
    }
    *own = row;
}

/* The end of the move names this position, so that no backup saves that end without the arrival. */
static enum err position_reply(const struct op_context *ox, struct buf *result)
{
    Pb__OpArriveEndResult position = PB__OP_ARRIVE_END_RESULT__INIT;
    if (ox->head.level < LEVEL_ROLLING_BACKUPS) {
        return OK;
    }
    position.shard = ox->head.shard.v;
    position.index = ox->pos.index;
    return pb_pack(&position.base, result);
}

static enum err arrive_end_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpArriveEnd *req = request;
    struct arrive_end_plan *p = plan;
    struct purge_queued q = {.entry_ms = ox->head.entry_ms};
    TRY(position_reply(ox, result));
    if (p->over) {
        return OK;
    }
    ox->changed = true;
    p->account->dirty = true;
    if (req->how == PB__OP_ARRIVE_END__HOW__READY) {
        if (!p->arrival.ready) {
            take_row(&p->account->row, &p->row);
        }
        if (ox->head.level >= LEVEL_CROSS_COPY) {
            TRY(cross_cause_put(ox, req->fence));
        }
        p->arrival.ready = 1;
        return arrival_put(&ox->store, p->account->id, &p->arrival);
    }
    TRY(arrival_del(&ox->store, p->account->id));
    if (req->how == PB__OP_ARRIVE_END__HOW__ACTIVATE) {
        p->account->row.state = ACCOUNT_LIVE;
        return queue_announce_account(ox, p->account->id);
    }
    p->account->row.state = ACCOUNT_CANCELLED;
    p->account->row.inbox = p->arrival.from;
    return purge_queue_put(&ox->store, p->account->id, 0, &q);
}

STORAGE_OP(arrive_end) = {
    .method = METHOD_ARRIVE_END,
    .gate = OP_GATE_OPEN,
    .level = LEVEL_MOVES,
    .plan_bytes = sizeof(struct arrive_end_plan),
    .prepare = arrive_end_prepare,
    .commit = arrive_end_commit,
};
