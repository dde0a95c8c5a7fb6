/* OpAppend. ERR_NOTFOUND (mailbox, account, reservation), ERR_QUOTA, ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/quota.h"
#include "storage/apply/script_event.h"

struct plan {
    struct op_mailbox *mailbox;
    struct op_mail mail;
    struct op_keywords keywords;
};

/* Programs of lower levels do not know the field. */
static uint32_t line_end_bytes(const struct op_context *ox, const Pb__OpAppend *req)
{
    return ox->head.level >= LEVEL_LINE_ENDS ? req->line_end_bytes : 0;
}

static enum err append_check(struct op_context *ox, const Pb__OpAppend *req, struct plan *p)
{
    struct op_account *a;
    struct slice *names;
    TRY(op_own_account(ox, req->account, &a));
    TRY(op_mailbox_named(ox, a, req->mailbox, &p->mailbox));
    TRY(op_mail_check(ox, OP_MAIL_REQUEST(req), &req->account, 1, &p->mail));
    if (line_end_bytes(ox, req) > 2) {
        return ERR_INVAL;
    }
    TRY(quota_check(a, 1, p->mail.body.ref.bytes));
    TRY(op_uid_room(p->mailbox, 1));
    TRY(op_strings(ox, req->keywords, req->n_keywords, &names));
    return op_keywords_plan(ox, p->mailbox, names, req->n_keywords, true, &p->keywords);
}

static enum err append_prepare(struct op_context *ox, const void *request, void *plan)
{
    struct plan *p = plan;
    return append_check(ox, request, p);
}

static enum err append_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAppend *req = request;
    struct plan *p = plan;
    struct flagset flags;
    uint8_t emailid[16];
    bool dated = req->has_internal_s || req->internal_s != 0;
    struct message_row row = {.internal_s = dated ? req->internal_s : op_wall_s(ox),
                              .save_s = op_wall_s(ox),
                              .size = p->mail.body.ref.bytes,
                              .line_end_bytes = line_end_bytes(ox, req)};
    Pb__OpAppendResult answer = PB__OP_APPEND_RESULT__INIT;
    struct mailbox_work w = op_work(ox, p->mailbox);
    TRY(op_keywords_commit(ox, p->mailbox, &p->keywords));
    TRY(op_mail_email(ox, &p->mail, p->mailbox->account, &row.email, emailid));
    flagset_init(&flags, req->flags);
    for (size_t i = 0; i < p->keywords.n; i++) {
        flagset_add_keyword(&flags, p->keywords.numbers[i]);
    }
    TRY(message_add(&w, &row, &flags, &answer.uid));
    TRY(op_script_event(ox, p->mailbox, &answer.event));
    answer.mailbox = p->mailbox->id;
    answer.uidvalidity = p->mailbox->row.uidvalidity;
    answer.email_objectid = pb_bytes(slice_make(emailid, sizeof(emailid)));
    return pb_pack(&answer.base, result);
}

STORAGE_OP(append) = {
    .method = METHOD_APPEND,
    .grows = true,
    .takes_body = true,
    .level = LEVEL_PACKED,
    .level_field = 10, /* packed, threading */
    .plan_bytes = sizeof(struct plan),
    .prepare = append_prepare,
    .commit = append_commit,
};
