/* ReadBody: a range of a message's bytes. ERR_EXPUNGED when the message is gone, ERR_NOTFOUND when the mailbox is. */
#include "storage/mailbox/email.h"
#include "storage/method/read.h"

static enum err body_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta, struct buf *attach)
{
    const Pb__ReadBody *req = (const Pb__ReadBody *)request;
    struct store s = method_store(rc);
    struct account_id a = {req->account};
    struct account_row acct;
    struct mailbox_row mailbox;
    struct message_row row;
    struct email_row email;
    Pb__ReadBodyResult answer = PB__READ_BODY_RESULT__INIT;
    TRY(method_mailbox(&s, req->account, req->mailbox, &acct, &mailbox));
    enum err e = message_get(&s, a, (uint32_t)req->mailbox, req->uid, &row);
    if (e == ERR_NOTFOUND) {
        return ERR_EXPUNGED;
    }
    TRY(e);
    TRY(email_get(&s, a, row.email, &email));
    TRY(method_body_range(&s, &email, req->offset, req->length, attach));
    answer.size = email.body_bytes;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(body) = {
    .method = METHOD_BODY,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ}}},
    .run = body_run,
};
