#include <string.h>

#include "frontend/smtp/checks/lmtp_networks.h"
#include "frontend/smtp/message/smtp_verdict.h"
#include "frontend/smtp/smtp.h"
#include "frontend/smtp/smtp_data.h"
#include "frontend/smtp/smtp_dispatch.h"
#include "frontend/smtp/smtp_greet.h"
#include "frontend/smtp/smtp_state.h"
#include "frontend/smtp/syntax/smtp_words.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

/* Longest command line we ever read, whatever is configured; AUTH's own lines have their limit in cmd/auth.c. */
#define LINE_BYTES_CAP 8192

void smtp_server_config_init(struct smtp_server_config *cfg)
{
    memset(cfg, 0, sizeof(*cfg));
    cfg->hostname = "localhost";
    cfg->line_bytes_max = 2048;
    cfg->recipients_max = 1000;
    cfg->message_bytes_max = UINT64_C(50) * 1024 * 1024;
    cfg->body_budget_bytes = UINT64_C(256) * 1024 * 1024;
    cfg->errors_soft = 10;
    cfg->errors_hard = 20;
    cfg->error_delay_ms = 1000;
    cfg->auth_failures_max = 5;
    cfg->command_ms = 300 * 1000;
    cfg->data_read_ms = 180 * 1000;
    cfg->data_deadline_ms = 60 * 60 * 1000;
    cfg->data_grace_ms = 60 * 1000;
    cfg->data_rate_min = 500;
    cfg->received_max = 50;
    cfg->bare_mx = SMTP_BARE_REJECT;
    cfg->bare_mx_chunks = SMTP_BARE_NORMALIZE_TEXT;
    cfg->bare_submission = SMTP_BARE_NORMALIZE;
    cfg->bare_lmtp = SMTP_BARE_KEEP;
    cfg->pipelining_strict = true;
    cfg->detail_folders = true;
    cfg->relay_accept = true;
    cfg->submit.hold = "";
    cfg->submit.lifetime_ms = 5 * 24 * 3600 * 1000;
    cfg->submit.warn_ms = 4 * 3600 * 1000;
    smtp_verdict_metrics_register();
    smtp_metrics_register();
}

static enum smtp_role role_of(struct conn *c)
{
    const struct conn_proto *p = conn_proto(c);
    if (p == &smtp_proto) {
        return SMTP_ROLE_MX;
    }
    if (p == &submission_proto) {
        return SMTP_ROLE_SUBMISSION;
    }
    return SMTP_ROLE_LMTP;
}

/* RFC 5321, 3.1: the client waits for the banner. Who does not is no mail server. */
static enum err server_greet(struct smtp_session *s)
{
    if (conn_peek(s->conn).n > 0 && !smtp_abuse_is_allowlisted(s)) {
        log_info("smtp.pregreet", "the client sent input before the greeting banner",
                 LOG_STR("role", smtp_role_name(s->role)), LOG_STR("ip", conn_peer_ip(s->conn)));
        return smtp_reply_close(s, 554, "5.5.0", "protocol synchronization error");
    }
    s->greeted = true;
    conn_set_idle_ms(s->conn, s->cfg->command_ms);
    return smtp_greet_banner(s);
}

static enum err server_drained(struct smtp_session *s)
{
    if (conn_ended(s->conn)) {
        return smtp_reply_close(s, 421, "4.7.0", "this login has ended, log in again");
    }
    return smtp_reply_close(s, 421, "4.3.2", "shutting down");
}

static enum err server_open(struct conn *c, void *session)
{
    struct smtp_session *s = session;
    s->conn = c;
    s->cfg = conn_user(c);
    s->role = role_of(c);
    smtp_metric_add(s->role, SMTP_METRIC_CONNECTIONS, 1);
    smtp_session_forget(s);
    if (conn_draining(c)) {
        return server_drained(s);
    }
    s->unlisted = lmtp_networks_exclude(s);           /* by who connects, not by whom XCLIENT names later */
    if (s->unlisted && smtp_session_has_address(s)) { /* a health check has none, and is greeted */
        return lmtp_networks_refuse(s);
    }
    struct smtp_status st = smtp_abuse_client(s);
    if (st.code != 250) {
        return smtp_reply_status(s, st);
    }
    uint32_t delay_ms = smtp_abuse_greet_delay_ms(s);
    if (delay_ms == 0) {
        return server_greet(s);
    }
    conn_set_idle_ms(c, delay_ms); /* the timer or the client's input goes on, so no fiber waits */
    return OK;
}

/* The first byte of a command is a letter. Anything else is another protocol (TLS on a plaintext port, a web form's
 * body, PROXY in binary): no use in waiting for its line end. */
static bool is_foreign(const struct smtp_session *s, struct slice in)
{
    if (s->role == SMTP_ROLE_SUBMISSION && in.n > 0 && smtp_is_blank(in.p[0])) { /* Scripts indent their commands. */
        return false;
    }
    uint8_t c = in.n > 0 ? ascii_lower(in.p[0]) : 'a';
    return (c < 'a' || c > 'z') && c != '\r' && c != '\n';
}

static enum err run_line(struct smtp_session *s, enum line_result r, struct slice line)
{
    if (r == LINE_LONG) {
        return smtp_reply(s, 500, "5.5.6", "line too long");
    }
    if (!smtp_session_accepts_line(s, r, &line)) {
        return smtp_reply(s, 500, "5.5.2", "lines end in CR LF");
    }
    if (line.n == 0) {
        return smtp_reply(s, 500, "5.5.2", "empty line");
    }
    return smtp_dispatch(s, line);
}

/* One command, or *out_more = false when there is no complete line. The line is copied: a view of the input does not
 * survive the command's first conn call. */
static enum err line_take(struct smtp_session *s, uint8_t *copy, size_t max, bool *out_more)
{
    struct slice in = conn_peek(s->conn);
    struct slice line = slice_make(NULL, 0);
    size_t used = 0;
    if (!s->line.skipping && is_foreign(s, in)) {
        return smtp_reply_close(s, 221, "2.7.0", "this is not an SMTP command");
    }
    enum line_result r = line_next(&s->line, in, max, &line, &used);
    *out_more = r != LINE_MORE;
    if (line.n > 0) {
        memcpy(copy, line.p, line.n);
    }
    conn_consume(s->conn, used);
    if (*out_more) {
        return run_line(s, r, slice_make(copy, line.n));
    }
    return OK;
}

/* RFC 4954, 4 sends a long response on a line of its own, but many clients put a token into the command. It is too long
 * for a fiber's stack. */
static enum err token_line_take(struct smtp_session *s, bool *out_more)
{
    uint8_t *copy;
    SCOPED(buf_wipe) struct buf memory;
    buf_init(&memory, SASL_TOKEN_LINE_BYTES_MAX);
    TRY(buf_reserve(&memory, SASL_TOKEN_LINE_BYTES_MAX, &copy));
    return line_take(s, copy, SASL_TOKEN_LINE_BYTES_MAX, out_more);
}

static enum err one_line(struct smtp_session *s, bool *out_more)
{
    uint8_t copy[LINE_BYTES_CAP];
    if (smtp_session_is(s, SMTP_ROLE_SUBMISSION) && sasl_line_has_token(s->cfg->auth, conn_peek(s->conn))) {
        return token_line_take(s, out_more);
    }
    return line_take(s, copy, size_min(s->cfg->line_bytes_max, sizeof(copy)), out_more);
}

/* The idle timer starts again with every byte; a client that sends one a minute meets this. */
static bool server_is_stalled(struct smtp_session *s, bool unfinished)
{
    uint64_t now = smtp_session_mono_ms(s);
    if (!unfinished) {
        s->line_ms = 0;
    } else if (s->line_ms == 0) {
        s->line_ms = now;
    }
    return unfinished && now - s->line_ms > s->cfg->command_ms;
}

static enum err take_some(struct smtp_session *s, bool *out_more)
{
    if (s->take_input != NULL) {
        return s->take_input(s, out_more);
    }
    return one_line(s, out_more);
}

static enum err server_input(struct conn *c, void *session)
{
    struct smtp_session *s = session;
    bool more = true;
    if (!s->greeted) {
        TRY(server_greet(s));
    }
    while (more && conn_peek(c).n > 0) {
        if (s->take_input == NULL && smtp_tarpit_waits(s)) {
            s->line_ms = 0;
            return OK;
        }
        TRY(take_some(s, &more));
        if (conn_draining(c)) {
            return server_drained(s);
        }
    }
    if (s->state == SMTP_STATE_CHUNKS) { /* other commands between two chunks do not give a message more time */
        return smtp_data_tick(s);
    }
    if (server_is_stalled(s, s->line.skipping || s->discard_bytes > 0 || conn_peek(c).n > 0)) {
        return smtp_reply_close(s, 421, "4.4.2", "timeout, closing");
    }
    return OK;
}

static enum err server_event(struct conn *c, void *session, enum conn_event ev)
{
    struct smtp_session *s = session;
    switch (ev) {
    case CONN_EVENT_TIMEOUT:
        if (!s->greeted || s->tarpit.until_ms != 0) {
            return server_input(c, s);
        }
        if (s->data != NULL) {
            return smtp_data_tick(s);
        }
        return smtp_reply_close(s, 421, "4.4.2", "timeout, closing");
    case CONN_EVENT_DRAIN: /* a command that waits for its client's input may end first */
        if (s->take_input == NULL && s->data == NULL) {
            return server_drained(s);
        }
        if (conn_ended(s->conn)) {
            return ERR_CLOSED;
        }
        return OK;
    case CONN_EVENT_NOTIFY:
        return OK;
    }
    return OK;
}

static void server_gone(struct conn *c, void *session)
{
    (void)c;
    smtp_data_gone(session);
}

static void server_close(struct conn *c, void *session)
{
    (void)c;
    smtp_abuse_close(session);
    smtp_session_fini(session);
}

#define SMTP_PROTO(proto_name, proto_alpn)                                                                             \
    {                                                                                                                  \
        .name = (proto_name), .alpn = (proto_alpn), .session_bytes = sizeof(struct smtp_session),                      \
        .in_bytes_max = SMTP_IN_BYTES_MAX, .idle_ms = 300 * 1000, .open = server_open, .input = server_input,          \
        .event = server_event, .close = server_close, .gone = server_gone,                                             \
    }

const struct conn_proto smtp_proto = SMTP_PROTO("smtp", "smtp");
const struct conn_proto submission_proto = SMTP_PROTO("submission", "smtp");
const struct conn_proto lmtp_proto = SMTP_PROTO("lmtp", NULL);
