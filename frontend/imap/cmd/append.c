#include "frontend/backend/upload.h"
#include "frontend/imap/imap_date.h"
#include "frontend/imap/imap_in.h"
#include "frontend/imap/imap_sieve_event.h"
#include "frontend/imap/imap_junk.h"
#include "frontend/imap/imap_session.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
#include "proto/rpc/flags.h"
#include "proto/rpc/line_end.h"

#define TAIL_BYTES_MAX 1024
#define RECORD_BYTES_MAX ((size_t)64 * 1024)

struct append_args {
    char *mailbox;
    struct imap_flags flags;
    int64_t internal_s;
    bool has_internal_s; /* else now */
    uint64_t bytes;
    bool sync;
};

/* append = "APPEND" SP mailbox [SP flag-list] [SP date-time] SP literal: up to the literal's header; its bytes are
 * streamed. */
static bool append_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct append_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp(c) || !imap_parse_mailbox(c, &a->mailbox) || !imap_parse_sp(c)) {
        return false;
    }
    if (imap_peek(c) == '(' && (!imap_parse_flag_list(c, &a->flags) || !imap_parse_sp(c))) {
        return false;
    }
    a->has_internal_s = imap_peek(c) == '"';
    if (a->has_internal_s && (!imap_parse_date_time(c, &a->internal_s) || !imap_parse_sp(c))) {
        return false;
    }
    return imap_parse_literal_header(c, &a->bytes, &a->sync);
}

/* What a running APPEND holds: at most one chunk of the message is in memory. */
struct append {
    struct imap_session *s;
    struct msg_parser *parser;
    struct upload *upload;
    enum err failed; /* storage or memory refused: the rest is read and dropped */
    uint8_t last;    /* the byte of the message that came last */
};

static void append_keep(struct append *ap, struct slice bytes)
{
    if (ap->failed == OK) {
        ap->failed = msg_parser_feed(ap->parser, bytes);
    }
    if (ap->failed == OK) {
        ap->failed = upload_write(ap->upload, bytes);
    }
}

/* Lines are stored with CRLF, also those that a client ends in LF: otherwise the protocols would report different
 * sizes. */
static void append_take(struct append *ap, struct slice bytes)
{
    size_t from = 0;
    for (size_t at = slice_find(bytes, '\n'); at < bytes.n;
         at += 1 + slice_find(slice_sub(bytes, at + 1, bytes.n), '\n')) {
        if ((at > 0 ? bytes.p[at - 1] : ap->last) != '\r') {
            append_keep(ap, slice_sub(bytes, from, at));
            append_keep(ap, slice_str("\r"));
            from = at;
        }
    }
    append_keep(ap, slice_sub(bytes, from, bytes.n));
    ap->last = bytes.p[bytes.n - 1];
}

static bool read_literal(struct append *ap, uint64_t left)
{
    struct slice in;
    while (left > 0) {
        if (!imap_in_wait(ap->s, &in)) {
            return false;
        }
        size_t n = size_min(in.n, left);
        append_take(ap, slice_sub(in, 0, n));
        imap_in_consume(ap->s, n);
        left -= n;
    }
    return true;
}

/* Only the line end may follow the literal. Whatever else comes, such as a second message (MULTIAPPEND), cannot be
 * skipped safely. */
static bool read_line_end(struct imap_session *s)
{
    struct slice in;
    for (size_t total = 0; total < TAIL_BYTES_MAX;) {
        if (!imap_in_wait(s, &in)) {
            return false;
        }
        if (in.p[0] == '\n') {
            imap_in_consume(s, 1);
            return true;
        }
        if (in.p[0] != '\r') {
            break;
        }
        imap_in_consume(s, 1);
        total++;
    }
    imap_bye(s, "Unexpected text after the message", "protocol");
    return false;
}

static enum err send_append(struct append *ap, struct imap_command *cmd)
{
    const struct append_args *a = cmd->args;
    struct imap_session *s = ap->s;
    Pb__OpAppend req = PB__OP_APPEND__INIT;
    const struct upload_request call = UPLOAD_REQUEST(METHOD_APPEND, req);
    SCOPED_REPLY(reply);
    SCOPED_BUF(record, RECORD_BYTES_MAX);
    TRY(msg_parser_finish(ap->parser, &record));
    TRY(upload_finish(ap->upload, buf_slice(&record)));
    req.account = s->account.id.v;
    req.mailbox = a->mailbox;
    req.flags = a->flags.system;
    req.keywords = a->flags.keywords;
    req.n_keywords = a->flags.n_keywords;
    req.internal_s = a->internal_s;
    req.has_internal_s = a->has_internal_s;
    req.line_end_bytes = line_end_missing(ap->last);
    TRY(upload_commit(ap->upload, 0, &call, cmd->arena, &reply));
    const Pb__OpAppendResult *r = (const Pb__OpAppendResult *)reply.message;
    s->account.shard = reply.shard; /* the account may have moved */
    (void)imap_ok(cmd, arena_printf(cmd->arena, "APPENDUID %u %u", r->uidvalidity, r->uid), NULL);
    s->dirty = s->dirty || imap_is_selected(s, &s->account, r->mailbox);
    imap_junk_appended(s, &(struct imap_location){&s->account, a->mailbox}, r);
    imap_sieve_event_appended(s, r);
    return OK;
}

static enum err append_begin(struct append *ap, const struct append_args *a)
{
    const struct upload_commit_shard commit_shard = {.shard = ap->s->account.shard, .account = ap->s->account.id};
    TRY(msg_parser_new(&msg_limits_default, &ap->parser));
    return upload_begin(ap->s->cfg->backend, &commit_shard, 1, a->bytes, &ap->upload);
}

/* A client that waits hears NO before it sends the message. Otherwise the message is on its way and has to be read. */
static enum err append_stream(struct append *ap, struct imap_command *cmd)
{
    const struct append_args *a = cmd->args;
    uint64_t bytes_max = ap->s->cfg->limits.message_bytes_max;
    bool fits = a->bytes > 0 && a->bytes <= bytes_max;
    if (!a->sync && a->bytes > 2 * bytes_max) { /* too long to read just to answer */
        imap_bye(ap->s, "Literal is too large", "limit");
        cmd->reply.silent = true;
        return OK;
    }
    ap->failed = ERR_LIMIT;
    if (fits) {
        ap->failed = append_begin(ap, a);
    }
    if (a->sync) {
        if (ap->failed != OK) {
            return ap->failed;
        }
        imap_out_str(&ap->s->out, "+ OK\r\n");
        imap_out_flush(&ap->s->out);
    }
    if (!read_literal(ap, a->bytes) || !read_line_end(ap->s)) {
        cmd->reply.silent = true;
        return OK;
    }
    if (ap->failed != OK) {
        return ap->failed;
    }
    return send_append(ap, cmd);
}

static enum err append_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct append_args *a = cmd->args;
    struct append ap = {.s = s};
    cmd->about = IMAP_ABOUT_TARGET;
    enum err e = append_stream(&ap, cmd);
    upload_free(ap.upload);
    if (ap.parser != NULL) {
        msg_parser_free(ap.parser);
    }
    if (e == ERR_LIMIT && a->bytes > s->cfg->limits.message_bytes_max) {
        return imap_no(cmd, "TOOBIG", "Message is too large");
    }
    if (e == ERR_LIMIT && a->bytes == 0) {
        return imap_no(cmd, "CANNOT", "An empty message cannot be stored");
    }
    return e;
}

IMAP_CMD(append) = {
    .name = "APPEND",
    .capability = "APPENDLIMIT=", /* RFC 7889; the number is put there */
    .states = IMAP_STATES_LOGGED_IN,
    .flags = IMAP_CMD_STREAM,
    .limits = IMAP_LIMITS_KEYWORDS,
    .parse = append_parse,
    .run = append_run,
};
