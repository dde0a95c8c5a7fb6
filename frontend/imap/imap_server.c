/* The callbacks of a connection: input becomes commands, and literals are accepted or refused. */
#include "frontend/imap/imap.h"

#include "frontend/imap/imap_capability.h"
#include "frontend/imap/imap_dispatch.h"
#include "frontend/imap/imap_login.h"
#include "frontend/imap/imap_metrics.h"
#include "frontend/imap/imap_updates.h"
#include "frontend/imap/notify/imap_notify.h"
#include "frontend/imap/selected/imap_select.h"
#include "frontend/imap/session/imap_in.h"
#include "frontend/imap/session/imap_send.h"
#include "frontend/net/loop.h"
#include "proto/base/assert.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define IN_BYTES_MAX ((size_t)128 * 1024)
/* Up to this many literals of a command are checked against the grammar before they are accepted; the first one that
 * REPLACE streams is the third at most. There is a limit because each check reads the command from its start. */
#define LITERALS_CHECKED 3
/* The most memory that an octet of a command takes once it is parsed, as in SEARCH 1 1 1 or FETCH 1 (BODY[] BODY[]). */
#define PARSED_BYTES_PER_OCTET 192

/* The end of every callback: hands over the output and gives memory back. */
static enum err session_finish(struct imap_session *s)
{
    imap_out_flush(&s->out);
    imap_out_release(&s->out);
    if (s->out.err != OK) {
        return s->out.err;
    }
    if (s->ended) {
        return ERR_CLOSED;
    }
    return OK;
}

static enum err on_open(struct conn *c, void *session)
{
    struct imap_session *s = session;
    s->conn = c;
    s->cfg = conn_user(c);
    s->opened_ms = loop_mono_ms(conn_loop(c));
    s->end_reason = "disconnected";
    imap_frame_init(&s->frame, s->cfg->limits.prelogin_bytes_max);
    imap_out_init(&s->out, imap_send_text, s);
    arena_init(&s->arena, size_max(IMAP_ARENA_BYTES_MAX, PARSED_BYTES_PER_OCTET * s->cfg->limits.line_bytes_max));
    imap_session_forget(s);
    imap_metrics_init();
    imap_metrics_session(1);
    if (!client_enter(s->cfg->clients, &s->client, conn_peer_addr(c), CLIENT_UNKNOWN)) {
        imap_bye(s, "[LIMIT] too many connections", "limit");
        return session_finish(s);
    }
    const char *capabilities = imap_capabilities(s, &s->arena);
    struct imap_reply greeting = {.code = capabilities, .text = "Pillarbox ready"};
    imap_write_reply(s, slice_make(NULL, 0), NULL, &greeting);
    arena_reset(&s->arena);
    return session_finish(s);
}

/* Skipping has a limit, too: beyond it the session ends. */
static bool literal_is_skippable(struct imap_session *s)
{
    if (!s->frame.literal_sync && s->frame.literal_bytes > 2 * s->cfg->limits.message_bytes_max) {
        imap_bye(s, "Literal is too large", "limit");
        return false;
    }
    return true;
}

/* Answers a literal that is too long, or whose command is wrong, and skips it. */
static void refuse_literal(struct imap_session *s, struct slice tag, struct imap_reply reply)
{
    if (literal_is_skippable(s)) {
        imap_dispatch_refusal(s, tag, reply);
        imap_frame_refuse(&s->frame);
    }
}

/* A command that fails stops at the end of one of its lines. If that announces a literal, the rest is skipped. */
static void run_streamed(struct imap_session *s, struct imap_command *cmd)
{
    imap_dispatch_parsed(s, cmd);
    if (!s->frame.announced) {
        imap_frame_next(&s->frame);
    } else if (literal_is_skippable(s)) {
        imap_frame_refuse(&s->frame);
    }
}

static void accept_literal(struct imap_session *s)
{
    if (s->frame.literal_sync) {
        imap_out_str(&s->out, "+ OK\r\n");
    }
    imap_frame_accept(&s->frame);
}

static bool literal_fits(const struct imap_frame *f)
{
    return f->literal_bytes <= f->text.limit_bytes - f->text.len;
}

/* For a command that is right so far. */
static void accept_literal_that_fits(struct imap_session *s, const struct imap_command *cmd)
{
    const struct imap_cmd *d = cmd->descriptor;
    bool large = d != NULL && d->too_large != NULL && (d->states & (unsigned)s->state) != 0;
    if (large) {
        imap_frame_widen(&s->frame, IMAP_LARGE_BYTES);
    }
    if (literal_fits(&s->frame)) {
        accept_literal(s);
    } else if (large && (s->frame.literal_sync || s->frame.literal_bytes <= s->cfg->limits.message_bytes_max)) {
        struct imap_reply reply = {.status = IMAP_STATUS_NO, .code = d->too_large, .text = "Literal is too large"};
        imap_write_reply(s, cmd->tag, d, &reply);
        imap_frame_refuse(&s->frame);
    } else {
        refuse_literal(s, cmd->tag, (struct imap_reply){.status = IMAP_STATUS_BAD, .text = "Literal is too large"});
    }
}

static void on_literal(struct imap_session *s)
{
    struct slice text = buf_slice(&s->frame.text);
    if (s->take_line != NULL) {
        refuse_literal(s, slice_make(NULL, 0),
                       (struct imap_reply){.status = IMAP_STATUS_BAD, .text = "Unexpected literal"});
        return;
    }
    if (s->frame.literals > LITERALS_CHECKED && literal_fits(&s->frame)) {
        accept_literal(s);
        return;
    }
    /* After an empty literal the command can look complete, or wrong, although the rest of its line has not come. */
    bool empty = s->frame.literal_bytes == 0;
    struct imap_command cmd;
    enum imap_parsed parsed =
        imap_command_parse(text, s->state, s->enabled, imap_escaped_prefix(s), &s->cfg->limits, &s->arena, &cmd);
    if (parsed == IMAP_PARSED_OK && (cmd.descriptor->flags & IMAP_CMD_STREAM) != 0) {
        run_streamed(s, &cmd);
    } else if (parsed == IMAP_PARSED_BAD && !empty) {
        refuse_literal(s, cmd.tag, cmd.reply);
    } else {
        accept_literal_that_fits(s, &cmd);
    }
    arena_reset(&s->arena);
}

/* The frame has kept the beginning of the command: the reply needs its tag. */
static void on_too_long(struct imap_session *s)
{
    struct imap_cursor c;
    struct slice tag = slice_make(NULL, 0);
    imap_cursor_init(&c, buf_slice(&s->frame.text), &s->arena, &s->cfg->limits);
    (void)imap_parse_tag(&c, &tag);
    imap_dispatch_bad(s, tag, "Command line is too long");
    imap_frame_next(&s->frame);
}

static enum err on_line(struct imap_session *s)
{
    struct slice text = buf_slice(&s->frame.text);
    bool secret = s->state == IMAP_STATE_NOT_AUTHENTICATED;
    enum err e = OK;
    if (s->take_line != NULL) {
        e = s->take_line(s, text);
        arena_reset(&s->arena);
    } else if (text.n > 0) {
        imap_dispatch(s, text);
    }
    if (secret && s->frame.text.base != NULL) {
        explicit_bzero(s->frame.text.base, s->frame.text.cap); /* it may have held a password */
    }
    imap_frame_next(&s->frame);
    return e;
}

static enum err on_frame(struct imap_session *s, enum imap_frame_status status)
{
    switch (status) {
    case IMAP_FRAME_MORE:
        return OK;
    case IMAP_FRAME_LITERAL:
        on_literal(s);
        return OK;
    case IMAP_FRAME_TOO_LONG:
        on_too_long(s);
        return OK;
    case IMAP_FRAME_DONE:
        return on_line(s);
    }
    UNREACHABLE();
}

static void session_drained(struct imap_session *s)
{
    if (conn_ended(s->conn)) {
        imap_bye(s, "This login has ended, log in again", "login ended");
    } else {
        imap_bye(s, "Server is shutting down", "drain");
    }
}

static void check_ends(struct imap_session *s)
{
    if (s->state == IMAP_STATE_NOT_AUTHENTICATED && loop_mono_ms(conn_loop(s->conn)) > s->login_by_ms) {
        imap_bye(s, "Login timed out", "login timeout");
    } else if (conn_draining(s->conn) && imap_frame_idle(&s->frame)) {
        session_drained(s);
    }
}

/* The connection's idle timer serves both the autologout and the keepalive of IDLE, so a keepalive needs no memory. */
static void idle_timer_set(struct imap_session *s, uint64_t until_logout_ms)
{
    conn_set_idle_ms(s->conn, s->idling ? u64_min(until_logout_ms, s->cfg->keepalive_ms) : until_logout_ms);
}

/* The timer may have fired just before the client ended IDLE, so the clock decides about the autologout. */
static void on_idle_timer(struct imap_session *s)
{
    const uint64_t silent_ms = loop_mono_ms(conn_loop(s->conn)) - s->heard_ms;
    if (s->state == IMAP_STATE_NOT_AUTHENTICATED || silent_ms >= s->cfg->idle_ms) {
        imap_bye(s, "Autologout; idle for too long", "timeout");
        return;
    }
    if (s->idling) {
        imap_out_str(&s->out, "* OK Still idling\r\n");
    }
    idle_timer_set(s, s->cfg->idle_ms - silent_ms);
}

static enum err on_input(struct conn *c, void *session)
{
    struct imap_session *s = session;
    while (!s->ended && s->out.err == OK) {
        struct slice in = imap_in_peek(s);
        if (in.n == 0) {
            break;
        }
        size_t n;
        enum imap_frame_status status;
        TRY(imap_frame_feed(&s->frame, in, &n, &status));
        imap_in_consume(s, n);
        TRY(on_frame(s, status));
        if (conn_spliced(s->conn)) {
            break;
        }
        check_ends(s);
    }
    if (s->state != IMAP_STATE_NOT_AUTHENTICATED) {
        s->heard_ms = loop_mono_ms(conn_loop(c));
        idle_timer_set(s, s->cfg->idle_ms);
    }
    return session_finish(s);
}

static enum err on_event(struct conn *c, void *session, enum conn_event ev)
{
    struct imap_session *s = session;
    (void)c;
    switch (ev) {
    case CONN_EVENT_TIMEOUT:
        on_idle_timer(s);
        break;
    case CONN_EVENT_NOTIFY:
        imap_updates_wake(s);
        arena_reset(&s->arena);
        break;
    case CONN_EVENT_DRAIN:
        session_drained(s);
        break;
    }
    return session_finish(s);
}

static void log_end(const struct imap_session *s)
{
    uint64_t ms = loop_mono_ms(conn_loop(s->conn)) - s->opened_ms;
    if (s->account.id.v == 0) {
        log_debug("imap.end", "closed without a local login", LOG_STR("ip", conn_peer_ip(s->conn)),
                  LOG_STR("reason", s->end_reason), LOG_U64("conn", conn_id(s->conn)));
        return;
    }
    log_info("imap.end", "session ended", LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)),
             LOG_STR("reason", s->end_reason), LOG_U64("commands", s->commands), LOG_U64("bytes_in", s->bytes_in),
             LOG_U64("bytes_out", s->out.total), LOG_U64("ms", ms), LOG_U64("conn", conn_id(s->conn)));
}

static void on_close(struct conn *c, void *session)
{
    struct imap_session *s = session;
    if (s->conn == NULL) {
        return; /* never opened: the TLS handshake failed */
    }
    (void)c;
    log_end(s);
    imap_metrics_session(-1);
    client_leave(s->cfg->clients, &s->client);
    imap_notify_free(s);
    imap_close_mailbox(s);
    if (s->pending != NULL) {
        sasl_fini(&s->pending->sasl);
        mem_free(s->pending);
    }
    imap_compress_free(s->compress);
    imap_frame_fini(&s->frame);
    imap_out_release(&s->out);
    arena_fini(&s->arena);
}

const struct conn_proto imap_proto = {
    .name = "imap",
    .alpn = "imap",
    .session_bytes = sizeof(struct imap_session),
    .in_bytes_max = IN_BYTES_MAX,
    .idle_ms = 60000,
    .open = on_open,
    .input = on_input,
    .event = on_event,
    .close = on_close,
};
