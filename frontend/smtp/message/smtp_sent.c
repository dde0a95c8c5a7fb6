#include "frontend/smtp/message/smtp_sent.h"

#include "frontend/backend/folders.h"
#include "frontend/backend/upload.h"
#include "frontend/mail/upload_whole.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define REQUEST_BYTES_MAX (2 * 1024 * 1024)

/* Storage knows the sender's own copy by its empty address. */
static enum err sent_recipient_new(struct smtp_session *s, struct arena *arena, Pb__Recipient **out)
{
    Pb__Recipient *r = arena_alloc(arena, sizeof(*r));
    TRY_ALLOC(r);
    pb__recipient__init(r);
    r->account = s->account.id.v;
    r->flags = FLAG_SEEN;
    r->special_use = folders_use_to_request(s->cfg->backend, SPECIAL_USE_SENT);
    TRY(folders_name_for_use(s->cfg->backend, &s->account, SPECIAL_USE_SENT, arena, &r->mailbox));
    *out = r;
    return OK;
}

enum err smtp_sent_add(struct smtp_session *s, struct arena *arena, Pb__OpSend *io_op)
{
    if (!s->envelope.sent_copy || s->envelope.sent_bcc.n > 0) {
        return OK;
    }
    TRY(sent_recipient_new(s, arena, &io_op->recipients[io_op->n_recipients]));
    io_op->n_recipients++;
    return OK;
}

/* The fields go to the end of the header, or behind its first line if the end is not in memory. */
static enum err header_with_bcc(const struct spooled_message *mail, struct slice bcc, struct buf *out)
{
    struct slice header = buf_slice(&mail->header);
    size_t at = mail->state == SPOOLED_CUT ? slice_find(header, '\n') + 1 : header.n;
    TRY(buf_append_slice(out, slice_sub(header, 0, at)));
    TRY(buf_append_slice(out, bcc));
    return buf_append_slice(out, slice_sub(header, at, header.n));
}

static enum err deliver_with_bcc(struct smtp_session *s, const struct spooled_message *mail)
{
    const struct upload_commit_shard commit_shard = {.shard = s->account.shard, .account = s->account.id};
    Pb__Recipient *recipients[1];
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    const struct upload_request req = UPLOAD_REQUEST(deliver, op, NULL);
    SCOPED_ARENA(arena, REQUEST_BYTES_MAX);
    SCOPED_BUF(header, mail->header.len + s->envelope.sent_bcc.n);
    SCOPED_REPLY(reply);
    TRY(sent_recipient_new(s, &arena, &recipients[0]));
    TRY(header_with_bcc(mail, s->envelope.sent_bcc, &header));
    const struct spooled_message copy = spooled_with_header(mail, buf_slice(&header));
    op.recipients = recipients;
    op.n_recipients = 1;
    op.reverse_path = s->envelope.reverse_path;
    return upload_spooled(s->cfg->backend, &commit_shard, &copy, &req, &arena, &reply);
}

void smtp_sent_store_with_bcc(struct smtp_session *s, const struct spooled_message *mail)
{
    if (s->envelope.sent_bcc.n == 0 || !s->envelope.commit_shards[0].queued) {
        return;
    }
    enum err e = deliver_with_bcc(s, mail);
    if (e != OK) {
        log_warn("smtp.no_sent_copy", "a message was accepted, but could not be copied to its sender's Sent folder",
                 LOG_STR("id", s->envelope.id), LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)),
                 LOG_ERR(e));
    }
}
