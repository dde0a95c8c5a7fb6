#include "frontend/imap/append/imap_append.h"

#include "frontend/imap/append/imap_new_message.h"
#include "frontend/imap/append/imap_url.h"
#include "frontend/imap/append/imap_url_read.h"
#include "frontend/imap/copy/imap_junk.h"
#include "frontend/imap/session/imap_in.h"
#include "frontend/imap/sieve/imap_sieve_event.h"
#include "frontend/net/fiber.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define PARTS_MAX 10000 /* literals and URLs of a command */
/* Messages that are being staged at the same time. */
#define STAGING_MAX 32                           /* of a command, */
#define STAGING_BYTES_MAX (UINT64_C(512) * 1024) /* and their octets, unless it is only one */
#define STAGING_FIBERS_MAX 128                   /* of an event loop; beyond that a command stages on its own fiber */

struct append {
    struct imap_session *s;
    struct imap_command *cmd;
    struct imap_location to;
    bool to_checked;
    struct upload_commit_shard at;       /* of `to`; once a message is staged, the shard that has it */
    uint32_t replace_uid;                /* 0: this entry replaces nothing */
    const struct imap_append_step *head; /* of the message that is being read; NULL before the first */
    struct imap_new_message message;     /* begun with its first part */
    uint64_t *staged;                    /* the reservations of the messages before it, in the arena; 0: none yet */
    size_t n_staged;
    uint32_t n_staging; /* how many of those wait for storage's answer */
    uint64_t staging_bytes;
    enum err staging_err; /* the first */
    struct fiber *waiter; /* the command's, while it waits for them */
    uint32_t parts;
    bool has_line;               /* the frame holds a line that has not been parsed */
    enum imap_frame_status line; /* how that ended */
};

/* A whole message on its way to being staged. The command outlives it. */
struct staging {
    struct append *ap;
    const struct imap_append_step *head;
    struct imap_new_message message;
    uint64_t *staged;
};

static _Thread_local unsigned staging_fibers;

static enum err append_refuse(struct append *ap, const char *code, const char *text)
{
    (void)imap_no(ap->cmd, code, text);
    return ERR_INVAL;
}

static enum err refuse_syntax(struct append *ap, const char *reason)
{
    (void)imap_bad(ap->cmd, reason);
    return ERR_INVAL;
}

/* --- reading from the client --- */

static enum err give_up_session(struct append *ap)
{
    ap->cmd->reply = (struct imap_reply){.status = IMAP_STATUS_NO, .silent = true};
    return ERR_CLOSED;
}

static enum err read_next_line(struct append *ap)
{
    struct slice in;
    size_t n;
    for (ap->line = IMAP_FRAME_MORE; ap->line == IMAP_FRAME_MORE; imap_in_consume(ap->s, n)) {
        if (!imap_in_wait(ap->s, &in)) {
            return give_up_session(ap);
        }
        if (imap_frame_feed(&ap->s->frame, in, &n, &ap->line) != OK) {
            ap->s->out.err = ERR_NOMEM; /* where the command ends is not known any more */
            return give_up_session(ap);
        }
    }
    ap->has_line = true;
    return OK;
}

/* Gives the literal that the frame has announced to fn, and reads the line behind it. After an error of fn it still
 * reads both, since the client is sending them. */
static enum err stream_literal(struct append *ap, const struct imap_append_step *literal, imap_chunk_fn fn, void *user)
{
    enum err failed = OK;
    struct slice in;
    if (literal->sync) {
        imap_out_str(&ap->s->out, "+ OK\r\n");
        imap_out_flush(&ap->s->out);
    }
    imap_frame_detach(&ap->s->frame);
    for (uint64_t left = literal->bytes; left > 0; left -= in.n) {
        if (failed != OK) {
            fiber_yield(); /* nothing else waits any more */
        }
        if (!imap_in_wait(ap->s, &in)) {
            return give_up_session(ap);
        }
        in.n = size_min(in.n, left);
        failed = failed == OK ? fn(user, in) : failed;
        imap_in_consume(ap->s, in.n);
    }
    TRY(read_next_line(ap));
    return failed;
}

/* --- storing --- */

static enum err message_begin(struct append *ap, const struct imap_append_step *first)
{
    uint64_t bytes = ap->head->catenates ? 0 : first->bytes;
    return imap_new_message_begin(&ap->message, ap->s->cfg->backend, &ap->at, bytes, first->form != IMAP_LITERAL_PLAIN);
}

static enum err check_not_empty(struct append *ap)
{
    if (ap->message.taken_bytes == 0) {
        return append_refuse(ap, "CANNOT", "An empty message cannot be stored");
    }
    return OK;
}

static Pb__OpAppend request_of(const struct append *ap, const struct imap_append_step *head)
{
    Pb__OpAppend req = PB__OP_APPEND__INIT;
    req.account = ap->to.account->id.v;
    req.mailbox = (char *)(uintptr_t)ap->to.name;
    req.flags = head->flags.system;
    req.keywords = head->flags.keywords;
    req.n_keywords = head->flags.n_keywords;
    req.internal_s = head->internal_s;
    req.has_internal_s = head->has_internal_s;
    return req;
}

static enum err staging_send(struct staging *st)
{
    struct append *ap = st->ap;
    Pb__OpAppend req = request_of(ap, st->head);
    const Pb__OpAppendResult *r;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_REPLY(reply);
    req.stage = true;
    TRY(imap_new_message_send(&st->message, req, &arena, &r, &reply));
    ap->to.account->shard = ap->at.shard = reply.shard; /* the account may have moved */
    ap->at.pinned = true;
    *st->staged = r->staged_index;
    return OK;
}

static void staging_run(struct staging *st)
{
    struct append *ap = st->ap;
    const uint64_t bytes = st->message.taken_bytes;
    enum err e = staging_send(st);
    imap_new_message_fini(&st->message);
    if (ap->staging_err == OK) {
        ap->staging_err = e;
    }
    ap->n_staging--;
    ap->staging_bytes -= bytes;
    if (ap->waiter != NULL) {
        fiber_wake(ap->waiter);
    }
}

static void staging_main(void *st)
{
    staging_run(st);
    staging_fibers--;
}

/* Waits until fewer than n messages are being staged and `bytes` fit beside them, or until none is. */
static void staging_wait(struct append *ap, uint32_t n, uint64_t bytes)
{
    ap->waiter = fiber_self();
    while (ap->n_staging > 0 && (ap->n_staging >= n || ap->staging_bytes + bytes > STAGING_BYTES_MAX)) {
        fiber_park();
    }
    ap->waiter = NULL;
}

/* The command waits for its first message, which finds the shard that all others must go to. */
static void staging_start(struct append *ap, struct staging *st)
{
    *st = (struct staging){.ap = ap, .head = ap->head, .message = ap->message, .staged = &ap->staged[ap->n_staged++]};
    ap->message = (struct imap_new_message){0};
    ap->n_staging++;
    ap->staging_bytes += st->message.taken_bytes;
    if (ap->at.pinned && staging_fibers < STAGING_FIBERS_MAX && fiber_spawn(fiber_loop(), staging_main, st) == OK) {
        staging_fibers++;
    } else {
        staging_run(st);
    }
}

/* The error may be that of an earlier message. */
static enum err message_stage(struct append *ap)
{
    struct staging *st = arena_zalloc(ap->cmd->arena, sizeof(*st));
    if (ap->staged == NULL) {
        TRY(backend_require(ap->s->cfg->backend, FEATURE_APPEND, NULL));
        ap->staged = arena_calloc(ap->cmd->arena, OP_APPEND_MESSAGES_MAX, sizeof(*ap->staged));
    }
    if (st == NULL || ap->staged == NULL || ap->n_staged + 1 == OP_APPEND_MESSAGES_MAX) {
        return ERR_LIMIT;
    }
    TRY(check_not_empty(ap));
    staging_wait(ap, STAGING_MAX, ap->message.taken_bytes);
    TRY(ERR_RECEIVED(ap->staging_err));
    staging_start(ap, st);
    return ERR_RECEIVED(ap->staging_err);
}

/* RFC 4315, 3. Storage leaves UIDVALIDITY out for a guest who may not read the mailbox. */
static const char *uid_code(const Pb__OpAppendResult *r, uint32_t first, struct arena *arena)
{
    if (r->uidvalidity == 0) {
        return NULL;
    }
    if (first == r->uid) {
        return arena_printf(arena, "APPENDUID %u %u", r->uidvalidity, r->uid);
    }
    return arena_printf(arena, "APPENDUID %u %u:%u", r->uidvalidity, first, r->uid);
}

static enum err store_messages(struct append *ap, struct imap_appended *out)
{
    struct imap_session *s = ap->s;
    Pb__OpAppend req = request_of(ap, ap->head);
    const Pb__OpAppendResult *r;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_REPLY(reply);
    staging_wait(ap, 1, 0);
    TRY(ERR_RECEIVED(ap->staging_err));
    TRY(check_not_empty(ap));
    req.staged = ap->staged;
    req.n_staged = ap->n_staged;
    if (ap->replace_uid != 0) {
        req.replace_mailbox = s->view->mailbox.v;
        req.replace_uid = ap->replace_uid;
    }
    TRY(imap_new_message_send(&ap->message, req, &arena, &r, &reply));
    ap->to.account->shard = reply.shard; /* the account may have moved */
    imap_new_message_fini(&ap->message);
    uint32_t first = r->uid - (uint32_t)ap->n_staged;
    ap->n_staged = 0;
    *out = (struct imap_appended){.code = uid_code(r, first, ap->cmd->arena), .replaced = ap->replace_uid != 0};
    s->dirty = s->dirty || imap_is_selected(s, ap->to.account, r->mailbox);
    imap_junk_appended(s, &ap->to, r, first);
    imap_sieve_event_appended(s, r, first);
    return OK;
}

/* --- the parts of a message --- */

static enum err check_room(struct append *ap, uint64_t bytes)
{
    if (bytes > ap->s->cfg->limits.message_bytes_max - ap->message.taken_bytes) {
        return append_refuse(ap, "TOOBIG", "Message is too large");
    }
    return OK;
}

static enum err put_lines(void *user, struct slice bytes)
{
    struct append *ap = user;
    TRY(check_room(ap, bytes.n));
    return imap_new_message_write(&ap->message, bytes);
}

static enum err put_binary(void *user, struct slice bytes)
{
    struct append *ap = user;
    if (!imap_new_message_takes_binary(&ap->message, bytes)) { /* RFC 3516, 4.4 */
        return append_refuse(ap, "UNKNOWN-CTE", "A message with binary parts must begin with a binary literal");
    }
    return imap_new_message_write(&ap->message, bytes);
}

/* Python's imaplib puts the UTF8 ( ) of RFC 6855 inside the literal. No header field can begin like that. */
#define WRAPPER "UTF8 ("

struct unwrapping {
    struct append *ap;
    uint64_t left;  /* octets of the literal; at first more than the wrapper has */
    size_t matched; /* octets of the wrapper, which are held back */
    bool plain;     /* the literal has no wrapper */
};

static enum err put_unwrapped(void *user, struct slice bytes)
{
    struct unwrapping *u = user;
    u->left -= bytes.n;
    while (!u->plain && u->matched < strlen(WRAPPER) && bytes.n > 0) {
        u->plain = bytes.p[0] != (uint8_t)WRAPPER[u->matched];
        if (u->plain) {
            TRY(put_lines(u->ap, slice_make(WRAPPER, u->matched)));
        } else {
            u->matched++;
            bytes = slice_sub(bytes, 1, bytes.n);
        }
    }
    if (!u->plain && u->left == 0) {
        bytes.n--;
        if (bytes.p[bytes.n] != ')') {
            return append_refuse(u->ap, "CANNOT", "The literal begins with UTF8 ( but does not end with )");
        }
    }
    return put_lines(u->ap, bytes);
}

static bool may_be_wrapped(const struct append *ap, const struct imap_append_step *text)
{
    return imap_enabled(ap->s, IMAP_ENABLED_UTF8) && !ap->head->catenates && text->form == IMAP_LITERAL_PLAIN &&
           text->bytes > strlen(WRAPPER);
}

/* A client that waits hears NO before it sends the literal. */
static enum err take_text_literal(struct append *ap, const struct imap_append_step *text)
{
    if (text->bytes == 0 && !ap->head->catenates) { /* it is how a client cancels (RFC 3502) */
        return append_refuse(ap, "CANNOT", "An empty message cannot be stored");
    }
    TRY(check_room(ap, text->bytes));
    if (may_be_wrapped(ap, text)) {
        return stream_literal(ap, text, put_unwrapped, &(struct unwrapping){.ap = ap, .left = text->bytes});
    }
    return stream_literal(ap, text, text->form == IMAP_LITERAL_BINARY ? put_binary : put_lines, ap);
}

/* A missing mailbox is reported before a bad URL, and before stored messages are read in vain. */
static enum err check_target(struct append *ap)
{
    Pb__MailboxInfo *info;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    if (ap->to_checked) {
        return OK;
    }
    ap->to_checked = true;
    return imap_mailbox_info(ap->s, &ap->to, RIGHT_INSERT, &arena, &info);
}

static enum err take_url(struct append *ap, struct slice url)
{
    bool bad;
    TRY(check_target(ap));
    enum err e = imap_url_read(ap->s, url, put_lines, ap, &bad);
    if (bad) {
        return append_refuse(ap, imap_url_bad_code(url, ap->cmd->arena), "No such message or part");
    }
    return e;
}

static enum err put_url(void *user, struct slice bytes)
{
    return buf_append_slice(user, bytes);
}

static enum err take_url_literal(struct append *ap, const struct imap_append_step *literal)
{
    SCOPED_BUF(url, IMAP_URL_BYTES_MAX);
    if (literal->bytes > IMAP_URL_BYTES_MAX) {
        return refuse_syntax(ap, "Literal is too large");
    }
    TRY(stream_literal(ap, literal, put_url, &url));
    return take_url(ap, buf_slice(&url));
}

static enum err take_part(struct append *ap, const struct imap_append_step *part)
{
    if (++ap->parts > PARTS_MAX) {
        return ERR_LIMIT;
    }
    fiber_yield();
    if (part == ap->head->next) {
        TRY(message_begin(ap, part));
    }
    if (part->kind == IMAP_APPEND_TEXT) {
        return take_text_literal(ap, part);
    }
    if (part->kind == IMAP_APPEND_URL) {
        return take_url(ap, part->url);
    }
    return take_url_literal(ap, part);
}

/* --- the command --- */

static enum err take_steps(struct append *ap, const struct imap_append_step *step)
{
    for (; step != NULL; step = step->next) {
        if (step->kind != IMAP_APPEND_MESSAGE) {
            TRY(take_part(ap, step));
            continue;
        }
        if (ap->head != NULL) {
            TRY(message_stage(ap));
        }
        ap->head = step;
    }
    return OK;
}

static enum err parse_line(struct append *ap, struct imap_append_args *io)
{
    struct imap_cursor c;
    ap->has_line = false;
    if (ap->line == IMAP_FRAME_TOO_LONG) {
        return refuse_syntax(ap, "Command line is too long");
    }
    imap_cursor_init(&c, buf_slice(&ap->s->frame.text), ap->cmd->arena, &ap->s->cfg->limits);
    c.enabled = ap->s->enabled;
    if (imap_parse_append_line(&c, &io->grammar, &io->steps)) {
        return OK;
    }
    if (c.code != NULL) {
        return append_refuse(ap, c.code, c.reason);
    }
    return refuse_syntax(ap, c.reason);
}

static void append_fini(struct append *ap)
{
    staging_wait(ap, 1, 0);
    imap_new_message_fini(&ap->message);
    upload_abort_staged(ap->s->cfg->backend, &ap->at, ap->staged, ap->n_staged);
}

enum err imap_append(struct imap_session *s, struct imap_command *cmd, struct imap_append_args *args,
                     uint32_t replace_uid, struct imap_appended *out)
{
    SCOPED(append_fini) struct append ap = {.s = s, .cmd = cmd};
    const char *tag = arena_slice_str(cmd->arena, cmd->tag); /* the frame's text gives way to the next line */
    TRY_ALLOC(tag);
    cmd->tag = slice_str(tag);
    cmd->about = IMAP_ABOUT_TARGET;
    TRY(imap_locate(s, args->mailbox, cmd->arena, &ap.to));
    if (imap_is_shared(s, ap.to.account)) {
        TRY(check_target(&ap)); /* a hidden mailbox is refused as early as an owner who does not exist */
    }
    if (replace_uid != 0 && ap.to.account->id.v == imap_selected_account(s)->id.v) {
        ap.replace_uid = replace_uid;
    }
    ap.at = (struct upload_commit_shard){.shard = ap.to.account->shard,
                                         .account = ap.to.account->id,
                                         .actor = ap.to.account->actor,
                                         .mailbox = ap.to.name,
                                         .replaces = ap.replace_uid != 0};
    imap_out_flush(&s->out); /* an eviction must not drop the OK of an earlier APPEND */
    TRY(conn_reserve(s->conn, CONN_UPLOAD));
    TRY(take_steps(&ap, args->steps));
    while (ap.has_line) {
        TRY(parse_line(&ap, args));
        TRY(take_steps(&ap, args->steps));
    }
    return store_messages(&ap, out);
}
