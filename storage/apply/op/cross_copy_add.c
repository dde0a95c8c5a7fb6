/* OpCrossCopyAdd: stores one email under a receipt (cross_receipt.h). It refuses the whole cross copy as soon as it is
 * clear that the commit would: so the emails of a receipt stay within the quota. ERR_INVAL, ERR_LIMIT, ERR_NOTFOUND
 * (account, reservation). */
#include "storage/apply/context/quota.h"
#include "storage/apply/copy/copy_record.h"
#include "storage/apply/copy/cross_receipt.h"

struct cross_copy_add_plan {
    struct receipt_work work;
    struct op_mail mail;
    struct delivery_fields fields;
    bool stores;
};

static enum err check_room(struct op_context *ox, const struct cross_copy_add_plan *p)
{
    const Pb__CrossCopyReceipt *row = p->work.row;
    struct op_mailbox *to;
    uint32_t rights;
    if (row->emails >= OP_UIDS_MAX) {
        return ERR_LIMIT;
    }
    TRY(receipt_destination(ox, &p->work, &to, &rights));
    return quota_check_copy(ox, to, row->emails + 1, row->bytes + op_mail_bytes(&p->mail));
}

static enum err cross_copy_add_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpCrossCopyAdd *req = request;
    struct cross_copy_add_plan *p = plan;
    struct key k;
    struct slice there;
    TRY(receipt_work_begin(ox, req->account, req->id, &p->work));
    if (!receipt_is_undecided(&p->work)) {
        return OK;
    }
    receipt_email_key(&k, &ox->store, &p->work.name, req->uid);
    enum err e = store_get(&ox->store, &k, &there);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(op_mail_check(ox, OP_MAIL_REQUEST(req), &req->account, 1, &p->mail));
    if (req->fields.len > 0 && ox->head.level >= LEVEL_DELIVERED_TO) {
        if (!delivery_fields_parse(pb_slice(req->fields), p->mail.body.ref.bytes, &p->fields)) {
            return ERR_INVAL;
        }
        p->mail.delivery_fields = &p->fields;
    }
    TRY(receipt_checked(&p->work, check_room(ox, p)));
    p->stores = p->work.refusal == OK;
    return OK;
}

static enum err email_store(struct op_context *ox, const Pb__OpCrossCopyAdd *req, struct cross_copy_add_plan *p)
{
    Pb__CrossCopyReceipt *row = p->work.row;
    uint8_t emailid[16];
    uint64_t email;
    struct key k;
    TRY(op_mail_email(ox, &p->mail, p->work.account, &email, emailid));
    receipt_email_key(&k, &ox->store, &p->work.name, req->uid);
    TRY(store_put_row(&ox->store, &k, &email, sizeof(email)));
    row->emails++;
    row->bytes += op_mail_bytes(&p->mail);
    TRY(copy_step_touch(ox, p->work.name.account, row->copy_id));
    return receipt_put(ox, &p->work.name, row);
}

static enum err cross_copy_add_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpCrossCopyAdd *req = request;
    struct cross_copy_add_plan *p = plan;
    if (p->stores) {
        TRY(email_store(ox, req, p));
    } else {
        TRY(op_body_decline(ox, req->account, req->body));
    }
    return receipt_work_end(ox, &p->work, result);
}

static uint8_t cross_copy_add_level(struct slice request)
{
    return op_highest_field(request) >= 8 ? LEVEL_DELIVERED_TO : LEVEL_CROSS_COPY; /* Field 8 is `fields`. */
}

STORAGE_OP(cross_copy_add) = {
    .method = METHOD_CROSS_COPY_ADD,
    .grows = true,
    .takes_body = true,
    .level_of = cross_copy_add_level,
    .plan_bytes = sizeof(struct cross_copy_add_plan),
    .prepare = cross_copy_add_prepare,
    .commit = cross_copy_add_commit,
};
