/* OpArriveEmail: stores one email of an account that moves here, with its body, under the number that it has at the
 * source. Record and body come as they are stored there, and the row says what is compressed. An email that is here
 * already is accepted and not stored again. The thread index travels as rows. ERR_STALE (no such move, or an earlier
 * email is missing), ERR_INVAL, ERR_LIMIT, ERR_NOTFOUND (reservation). */
#include "proto/base/scope.h"
#include "storage/apply/context/op_internal.h"
#include "storage/mailbox/moving.h"

struct arrive_email_plan {
    struct op_account *account;
    struct arrival_row arrival;
    struct email_row row;
    struct op_mail mail;
    bool there;
};

/* The email's location follows with the account's other rows. */
static enum err stub_check(struct op_context *ox, const Pb__OpArriveEmail *req, struct arrive_email_plan *p)
{
    p->mail =
        (struct op_mail){.body.ref = email_body(&p->row), .packed = p->row.packed, .record = pb_slice(req->record)};
    if (ox->head.level < LEVEL_ARCHIVE || req->body == NULL || req->body->size != p->row.stub_bytes ||
        (p->row.packed & ~(PACKED_ALL | PACKED_FIELDS)) != PACKED_ARCHIVED || req->record.len > MESSAGE_RECORD_MAX) {
        return ERR_INVAL;
    }
    p->mail.body.ref.ordinal = 0;
    return op_body_check(ox, req->body, &req->account, 1, &p->mail.body);
}

static enum err arrive_email_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpArriveEmail *req = request;
    struct arrive_email_plan *p = plan;
    TRY(op_arrival(ox, req->account, req->id, &p->account, &p->arrival));
    p->there = req->email <= p->arrival.last_email;
    if (p->there) {
        return OK;
    }
    if (req->after != p->arrival.last_email || p->arrival.ready) {
        return ERR_STALE;
    }
    if (!email_row_parse(pb_slice(req->row), &p->row) || req->row.len != email_row_bytes(&p->row) || req->email == 0 ||
        req->email == UINT64_MAX || (email_has_fields(&p->row) && ox->head.level < LEVEL_DELIVERED_TO)) {
        return ERR_INVAL;
    }
    if (email_is_archived(&p->row)) {
        return stub_check(ox, req, p);
    }
    const struct op_mail_request mail = {
        .body = req->body, .record = req->record, .packed = p->row.packed & ~PACKED_FIELDS};
    return op_mail_check(ox, mail, &req->account, 1, &p->mail);
}

static enum err arrive_email_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpArriveEmail *req = request;
    struct arrive_email_plan *p = plan;
    (void)result;
    if (p->there) {
        return OK;
    }
    TRY(op_mail_put(ox, &p->mail, p->account->id, req->email, p->row));
    p->arrival.last_email = req->email;
    p->arrival.emails++;
    return arrival_put(&ox->store, p->account->id, &p->arrival);
}

/* What cannot be read needs the newest level: older programs might read it otherwise. */
static uint8_t arrive_email_level(struct slice request)
{
    ProtobufCMessage *m;
    struct email_row row = {0};
    SCOPED_ARENA(arena, OP_ARENA_BYTES);
    if (pb_unpack(&pb__op_arrive_email__descriptor, request, &arena, &m) != OK) {
        return LEVEL_NOW;
    }
    const Pb__OpArriveEmail *req = (const void *)m;
    const bool parsed = email_row_parse(pb_slice(req->row), &row);
    if (parsed && email_has_fields(&row)) {
        return LEVEL_DELIVERED_TO;
    }
    if (parsed && email_is_archived(&row)) {
        return LEVEL_ARCHIVE;
    }
    if (row.packed != 0) {
        return LEVEL_PACKED;
    }
    return LEVEL_MOVES;
}

STORAGE_OP(arrive_email) = {
    .method = METHOD_ARRIVE_EMAIL,
    .gate = OP_GATE_OPEN,
    .grows = true,
    .takes_body = true,
    .level_of = arrive_email_level,
    .plan_bytes = sizeof(struct arrive_email_plan),
    .prepare = arrive_email_prepare,
    .commit = arrive_email_commit,
};
