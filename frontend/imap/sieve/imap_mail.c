#include "frontend/imap/sieve/imap_mail.h"

#include "frontend/backend/upload.h"
#include "frontend/sieve_host/script_slot.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/line_end.h"
#include "proto/message/message.h"

#define FIRST_READ_BYTES (16 * 1024) /* nearly every header fits */
#define READ_BYTES (128 * 1024)
#define RECORD_BYTES_MAX ((size_t)64 * 1024)

void imap_mail_fini(struct imap_mail *m)
{
    spooled_fini(&m->spooled);
}

static enum err mail_read_more(struct imap_mail *m, uint32_t bytes)
{
    Pb__ReadBody req = PB__READ_BODY__INIT;
    struct slice body;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_REPLY(reply);
    req.account = m->s->account.id.v;
    req.mailbox = m->mailbox.v;
    req.uid = m->uid;
    req.offset = m->read_bytes;
    req.length = u32_min(bytes, m->bytes - m->read_bytes);
    req.until_hole = m->spooled.state == SPOOLED_HEADER;
    req.cached_only = m->cached_only;
    TRY(imap_call(m->s, &m->s->account, rpc_body(&req, NULL), &arena, &reply));
    if (reply.attach.n == 0 || reply.attach.n > req.length) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(spooled_write(&m->spooled, reply.attach, &body));
    m->read_bytes += (uint32_t)reply.attach.n;
    return OK;
}

static enum err mail_read_body(void *user, uint64_t offset, struct buf *scratch, struct slice *out)
{
    struct imap_mail *m = user;
    TRY(script_slot_expect(0)); /* a run that has got no large slot ends here */
    while (offset >= spool_bytes(&m->spooled.body) && m->read_bytes < m->bytes) {
        TRY(mail_read_more(m, READ_BYTES));
    }
    return spool_read(&m->spooled.body, offset, scratch, out);
}

/* APPEND takes a message that ends in the middle of a field. */
static enum err mail_end_header(struct spooled_message *spooled)
{
    struct slice header = buf_slice(&spooled->header);
    struct slice body;
    if (spooled->state != SPOOLED_HEADER || header.n == 0) {
        return OK;
    }
    return spooled_write(spooled, slice_sub(slice_str("\r\n"), 2 - line_end_missing(header.p[header.n - 1]), 2), &body);
}

enum err imap_mail_view(struct imap_mail *m, struct sieve_message *out)
{
    while (m->spooled.state == SPOOLED_HEADER && m->read_bytes < m->bytes) {
        TRY(mail_read_more(m, FIRST_READ_BYTES));
    }
    TRY(mail_end_header(&m->spooled));
    *out = (struct sieve_message){.header = buf_slice(&m->spooled.header),
                                  .body_bytes = spool_bytes(&m->spooled.body) + (m->bytes - m->read_bytes),
                                  .has_body = m->spooled.state != SPOOLED_HEADER,
                                  .read = mail_read_body,
                                  .user = m};
    return OK;
}

enum err imap_mail_read_all(struct imap_mail *m)
{
    while (m->read_bytes < m->bytes) {
        TRY(mail_read_more(m, READ_BYTES));
    }
    return OK;
}

/* --- a copy with other fields --- */

struct rewrite {
    struct msg_parser *parser;
    struct upload *upload;
    uint8_t last; /* the byte that came last */
};

static void rewrite_fini(struct rewrite *w)
{
    upload_free(w->upload);
    if (w->parser != NULL) {
        msg_parser_free(w->parser);
    }
}

static enum err rewrite_add(struct rewrite *w, struct slice bytes)
{
    if (bytes.n == 0) {
        return OK;
    }
    w->last = bytes.p[bytes.n - 1];
    TRY(msg_parser_feed(w->parser, bytes));
    return upload_write(w->upload, bytes);
}

static enum err rewrite_upload(struct rewrite *w, const struct imap_mail *m, const struct imap_location *to,
                               struct slice header)
{
    const struct upload_commit_shard commit_shard = {
        .shard = to->account->shard, .account = to->account->id, .actor = to->account->actor, .mailbox = to->name};
    struct slice piece;
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    TRY(msg_parser_new(&msg_limits_default, &w->parser));
    TRY(upload_begin(m->s->cfg->backend, &commit_shard, 1,
                     header.n + spooled_bytes(&m->spooled) - m->spooled.header.len, &w->upload));
    TRY(rewrite_add(w, header));
    for (uint64_t at = m->spooled.header.len; at < spooled_bytes(&m->spooled); at += piece.n) {
        TRY(spooled_read(&m->spooled, at, &scratch, &piece));
        TRY(rewrite_add(w, piece));
    }
    return OK;
}

enum err imap_mail_append(struct imap_mail *m, const struct imap_location *to, struct slice header,
                          const struct imap_flags *flags)
{
    Pb__OpAppend req = PB__OP_APPEND__INIT;
    const struct upload_request call = UPLOAD_REQUEST(append, req, NULL);
    SCOPED(rewrite_fini) struct rewrite w = {.parser = NULL};
    SCOPED_BUF(record, RECORD_BYTES_MAX);
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_REPLY(reply);
    TRY(imap_mail_read_all(m));
    TRY(rewrite_upload(&w, m, to, header));
    TRY(msg_parser_finish(w.parser, &record));
    TRY(upload_finish(w.upload, buf_slice(&record)));
    req.account = to->account->id.v;
    req.mailbox = (char *)(uintptr_t)to->name;
    req.flags = flags->system;
    req.keywords = flags->keywords;
    req.n_keywords = flags->n_keywords;
    req.internal_s = m->internal_s;
    req.has_internal_s = true;
    req.line_end_bytes = line_end_missing(w.last);
    return upload_commit(w.upload, 0, &call, &arena, &reply);
}
