#include "storage/node/jobs/handoff/handoff_delivery.h"

#include "proto/base/bytes.h"
#include "proto/base/kv_scope.h"
#include "proto/mail/flags.h"
#include "proto/rpc/transport/frame.h"
#include "replication/log/body.h"
#include "storage/apply/context/quota.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/apply/delivery/sending.h"
#include "storage/apply/fsm.h"
#include "storage/driver/handoff_driver.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/remote.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/handoff/handoff_forwarding.h"

#define OP_BYTES_MAX (512 * 1024)
#define REMOTE_ARENA_BYTES (16 * 1024)
#define FRAME_HEAD_ROOM 1024

void handoff_delivery_init(struct handoff_delivery *d, const struct worker *by, struct shard_id from,
                           const uint8_t prefix[5])
{
    d->by = by;
    d->from = from;
    memcpy(d->prefix, prefix, sizeof(d->prefix));
    buf_init(&d->op, OP_BYTES_MAX);
    buf_init(&d->body, OP_BYTES_MAX);
    buf_init(&d->result, OP_BYTES_MAX);
}

void handoff_delivery_fini(struct handoff_delivery *d)
{
    buf_fini(&d->op);
    buf_fini(&d->body);
    buf_fini(&d->result);
}

void handoff_delivery_reset(struct handoff_delivery *d)
{
    d->tried = d->settled = d->unverified = false;
    d->staged_index = 0;
    buf_reset(&d->op);
    buf_reset(&d->body);
    buf_reset(&d->result);
}

static enum err pack(const ProtobufCMessage *m, struct buf *out)
{
    buf_reset(out);
    return pb_pack(m, out);
}

static uint64_t now_ms_of(const struct handoff_delivery *d)
{
    return clock_wall_ms(d->by->node->clock);
}

static uint8_t level_of(const struct handoff_delivery *d)
{
    return node_table_level(d->by->cluster->table);
}

bool handoff_delivery_may_retry(const struct handoff_delivery *d, enum err e)
{
    return handoff_driver_may_retry(&d->due, e, now_ms_of(d), level_of(d));
}

static struct store store_of(const struct handoff_delivery *d, struct kv_txn *t)
{
    struct store s = {.t = t};
    memcpy(s.prefix, d->prefix, sizeof(s.prefix));
    return s;
}

static enum err chunk_read(struct handoff_delivery *d, uint64_t off, uint32_t *out_raw_bytes)
{
    buf_reset(&d->body);
    SCOPED_TXN(t);
    TRY(kv_begin(d->by->node->kv, false, &t));
    const struct store s = store_of(d, t);
    return content_chunk(&s, d->due.body, off, &d->body, out_raw_bytes);
}

/* Sends the chunk that begins at *io_off, and moves that to its end. */
static enum err stage_chunk(struct handoff_delivery *d, uint64_t account, uint64_t staged_index, uint64_t *io_off)
{
    uint32_t raw_bytes;
    TRY(chunk_read(d, *io_off, &raw_bytes));
    struct proposal_spec chunk = {.shard = d->due.to,
                                  .account = {account},
                                  .method = METHOD_STAGE_CHUNK,
                                  .staged_index = staged_index,
                                  .staged_offset = *io_off,
                                  .staged_raw_bytes = raw_bytes,
                                  .body = buf_slice(&d->body)};
    *io_off += repl_piece_span((uint32_t)d->body.len, raw_bytes);
    return propose_and_wait(d->by, &chunk, NULL);
}

static enum err stage_chunks(struct handoff_delivery *d, uint64_t account, uint64_t staged_index)
{
    for (uint64_t off = 0; off < d->due.body.bytes;) {
        enum err e = stage_chunk(d, account, staged_index, &off);
        if (e == ERR_NOTFOUND || e == ERR_STALE) {
            return ERR_UNAVAILABLE; /* the reservation has ended: the next attempt makes another one */
        }
        if (e != OK) {
            return e;
        }
    }
    return OK;
}

/* Reservations belong to an account: one of the recipients. Each attempt makes its own, since the one before may be
 * used up or gone. */
static enum err stage_begin(struct handoff_delivery *d, uint64_t account, uint64_t *out_index)
{
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    begin.account = account;
    begin.size = d->due.body.bytes;
    begin.away = true;                  /* a delivery goes on to an account that has moved */
    begin.expected = d->due.body.bytes; /* a try every second must not write what cannot be kept */
    SCOPED_BUF(op, OP_BYTES_MAX);
    buf_reset(&d->result);
    TRY(pack(&begin.base, &op));
    struct proposal_spec spec = {
        .shard = d->due.to, .account = {account}, .method = METHOD_STAGE_BEGIN, .op = buf_slice(&op)};
    TRY(propose_and_wait(d->by, &spec, &d->result));
    Pb__OpStageBeginResult *r = pb__op_stage_begin_result__unpack(NULL, d->result.len, buf_slice(&d->result).p);
    if (r == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_index = r->staged_index;
    pb__op_stage_begin_result__free_unpacked(r, NULL);
    return OK;
}

/* Gives the space back. If that fails too, the reservation expires. */
static void stage_abort(struct handoff_delivery *d, uint64_t account, uint64_t staged_index)
{
    Pb__OpStageAbort abort_op = PB__OP_STAGE_ABORT__INIT;
    abort_op.account = account;
    abort_op.staged_index = staged_index;
    SCOPED_BUF(op, OP_BYTES_MAX);
    if (pack(&abort_op.base, &op) != OK) {
        return;
    }
    struct proposal_spec spec = {
        .shard = d->due.to, .account = {account}, .method = METHOD_STAGE_ABORT, .op = buf_slice(&op)};
    (void)!propose_and_wait(d->by, &spec, NULL);
}

static enum err stage_or_abort(struct handoff_delivery *d, uint64_t account, uint64_t staged_index)
{
    enum err e = stage_chunks(d, account, staged_index);
    if (e != OK) {
        stage_abort(d, account, staged_index);
    }
    return e;
}

/* A large body goes to the target shard as a staged one, in the name of the first recipient that may have it.
 * *out_refused: none may. An attempt goes on in the shard's own name then, since its receipt may have another answer.
 */
static enum err stage_body(struct handoff_delivery *d, const Pb__OpDeliver *op, uint64_t *out_index, bool *out_refused)
{
    enum err e = ERR_NOTFOUND;
    for (size_t i = 0; i < op->n_recipients + (op->attempt != NULL); i++) {
        /* A post needs its body also when the share's owner is gone. */
        uint64_t account = i == op->n_recipients || op->recipients[i]->post != NULL ? 0 : op->recipients[i]->account;
        e = stage_begin(d, account, out_index);
        if (e == OK) {
            d->staged_index = account == 0 ? *out_index : 0;
            return stage_or_abort(d, account, *out_index);
        }
        if (handoff_driver_is_temporary(e) || e == ERR_LIMIT) {
            return e; /* a full budget frees itself when older uploads expire */
        }
    }
    *out_refused = !handoff_delivery_may_retry(d, e);
    return e;
}

/* Whether the mailbox is known to be too full. All else is for apply to find out. */
static bool lacks_room(const struct handoff_delivery *d, const struct store *s, const Pb__OpDeliver *op,
                       const Pb__Recipient *r)
{
    struct account_row row;
    Pb__Remote *remote;
    const uint64_t now_ms = now_ms_of(d);
    SCOPED_ARENA(arena, REMOTE_ARENA_BYTES);
    if (remote_get(s, (struct account_id){r->account}, now_ms, &arena, &remote) != OK || !remote_served_here(remote)) {
        return false;
    }
    if (op->outcomes && r->has_outcome) {
        return outcome_lacks_room(s, now_ms, r, d->due.body.bytes);
    }
    return account_get_live(s, (struct account_id){r->account}, &row) == OK && quota_is_full(&row);
}

/* A copy that waits for room is tried some 250 times, and each try would write its body to the log. ERR_QUOTA: all its
 * mailboxes are still full, and it may wait on. */
static enum err check_room(const struct handoff_delivery *d, const Pb__OpDeliver *op)
{
    if (!handoff_due_waits(&d->due, d->from) || !handoff_driver_room_may_come(&d->due, now_ms_of(d), level_of(d))) {
        return OK;
    }
    SCOPED_TXN(t);
    TRY(kv_begin(d->by->node->kv, false, &t));
    const struct store s = store_of(d, t);
    for (size_t i = 0; i < op->n_recipients; i++) {
        if (!lacks_room(d, &s, op, op->recipients[i])) {
            return OK;
        }
    }
    return ERR_QUOTA;
}

static enum err stage_for_deliver(struct handoff_delivery *d, Pb__OpDeliver *op, bool *out_refused)
{
    if (op->n_recipients == 0 || op->body == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(check_room(d, op));
    op->packed &= ~PACKED_BODY;
    return stage_body(d, op, &op->body->staged_index, out_refused);
}

/* An OpSend needs its body also when all recipients are gone, for the notice. So it is staged for account 0. */
static enum err stage_for_send(struct handoff_delivery *d, Pb__OpSend *op)
{
    if (op->body == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const Pb__OpDeliver local = sending_local_delivery(op);
    TRY(check_room(d, &local));
    op->packed &= ~PACKED_BODY;
    TRY(stage_begin(d, 0, &op->body->staged_index));
    d->staged_index = op->body->staged_index;
    return stage_or_abort(d, 0, d->staged_index);
}

void handoff_delivery_unstage(struct handoff_delivery *d)
{
    if (d->staged_index != 0) {
        stage_abort(d, 0, d->staged_index);
    }
}

/* Reads the body into d->body, if it can go as the operation's attachment. */
static enum err body_attach(struct handoff_delivery *d, bool *out_attached)
{
    bool attached;
    buf_reset(&d->body);
    SCOPED_TXN(t);
    TRY(kv_begin(d->by->node->kv, false, &t));
    const struct store s = store_of(d, t);
    TRY(content_attachment(&s, d->due.body, &d->body, &attached));
    *out_attached = attached && d->op.len + d->body.len + FRAME_HEAD_ROOM <= RPC_FRAME_BYTES_MAX;
    return OK;
}

/* Stages the body in the target, and packs the operation anew. A body that is one blob becomes one piece. */
static enum err body_stage(struct handoff_delivery *d, bool *out_refused)
{
    ProtobufCMessage *op;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(pb_unpack_stored(method_info(d->due.method)->request, buf_slice(&d->op), &arena, &op));
    if (d->due.method == METHOD_SEND) {
        TRY(stage_for_send(d, (Pb__OpSend *)op));
    } else {
        TRY(stage_for_deliver(d, (Pb__OpDeliver *)op, out_refused));
    }
    buf_reset(&d->body);
    return pack(op, &d->op);
}

/* Looks for the answer in this node's replica of the target, if it has one. Sets *out_known if it is there: then the
 * step has its status, and d->result is the answer. */
static enum err answered_before(struct handoff_delivery *d, bool *out_known)
{
    const Pb__HandoffAttempt attempt = handoff_due_attempt(d->from, &d->due);
    struct store s;
    bool found = false;
    SCOPED_TXN(t);
    if (volume_state_prefix(d->by->node->volume, d->due.to, s.prefix) != OK) {
        return OK;
    }
    TRY(kv_begin(d->by->node->kv, false, &t));
    s.t = t;
    enum err e = handoff_receipt_find(&s, &attempt, &d->result, &found);
    if (e == ERR_CORRUPT || (e == OK && d->result.len < APPLY_RESULT_HEAD_BYTES)) {
        buf_reset(&d->result); /* the target's leader may have a sound replica */
        return OK;
    }
    TRY(e);
    d->step.status = err_from_wire(get_le32(buf_slice(&d->result).p));
    buf_consume(&d->result, APPLY_RESULT_HEAD_BYTES);
    *out_known = true;
    return OK;
}

/* A large body is not staged again if only the answer was lost. The dedupe record of an older handoff may be there,
 * though apply would no longer look for it. */
enum err handoff_delivery_prepare(struct handoff_delivery *d, bool *out_known)
{
    const bool may_lack_record = handoff_driver_may_lack_record(&d->due, now_ms_of(d));
    bool refused = false;
    bool attached;
    TRY(body_attach(d, &attached));
    if (!attached || may_lack_record) {
        TRY(answered_before(d, out_known));
    }
    if (*out_known) {
        return OK;
    }
    d->unverified = may_lack_record;
    if (handoff_driver_may_lack_forwarding(&d->due, now_ms_of(d), level_of(d))) {
        TRY(handoff_forwarding_repair(d->by, &d->due, buf_slice(&d->op)));
    }
    if (attached) {
        return OK;
    }
    enum err e = body_stage(d, &refused);
    buf_reset(&d->result);
    if (refused) {
        d->step.status = e;
        *out_known = true;
        return OK;
    }
    return e;
}
