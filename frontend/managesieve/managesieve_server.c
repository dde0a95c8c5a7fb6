/* The connection's callbacks: from bytes to commands, within the limits of size and time. */
#include "frontend/managesieve/managesieve_session.h"
#include "frontend/net/loop.h"
#include "proto/base/assert.h"
#include "proto/base/metrics.h"

#define IN_BYTES_MAX (32 * 1024)

/* Of the literals of one command; before the login they may be as long as a line. Up to the limits with SKIP a refused
 * command is skipped, and the session goes on. */
#define ANONYMOUS_SKIP_BYTES_MAX SIEVE_SCRIPT_BYTES_MAX
#define LOGGED_IN_LINE_BYTES_MAX (64 * 1024) /* A client may send a script as a quoted string. */
#define LOGGED_IN_BYTES_MAX (SIEVE_SCRIPT_BYTES_MAX + SIEVE_NAME_BYTES_MAX)
#define LOGGED_IN_SKIP_BYTES_MAX (64 * SIEVE_SCRIPT_BYTES_MAX)

METRIC_COUNTER(metric_connections, "pillarbox_managesieve_connections_total",
               "Number of ManageSieve connections accepted.");

void managesieve_config_init(struct managesieve_config *cfg)
{
    *cfg = (struct managesieve_config){.redirects_max = sieve_limits_default.redirects,
                                       .errors_max = 20,
                                       .auth_failures_max = 5,
                                       .budget_bytes = 64 * SIEVE_SCRIPT_BYTES_MAX,
                                       .login_ms = 60 * 1000,
                                       .command_ms = 5 * 60 * 1000,
                                       .idle_ms = 30 * 60 * 1000};
    metric_register(&metric_connections);
}

/* --- time --- */

static enum err bye_for_drain(struct managesieve_session *s)
{
    if (conn_ended(s->conn)) {
        return managesieve_reply_bye(s, NULL, "This login has ended, log in again");
    }
    return managesieve_reply_bye(s, "TRYLATER", "The server is shutting down");
}

static enum err bye_for_time(struct managesieve_session *s)
{
    if (s->state == MANAGESIEVE_ANONYMOUS) {
        return managesieve_reply_bye(s, NULL, "Login timed out");
    }
    if (s->frame.line_bytes > 0) {
        return managesieve_reply_bye(s, NULL, "The command has taken too long");
    }
    return managesieve_reply_bye(s, NULL, "Idle for too long");
}

/* The idle timer begins again with each byte, so it is set to what is left until the deadline. */
static enum err deadline_keep(struct managesieve_session *s)
{
    uint64_t now_ms = loop_mono_ms(conn_loop(s->conn));
    if (s->deadline_ms == 0 && s->frame.line_bytes > 0) {
        s->deadline_ms = now_ms + s->cfg->command_ms;
    }
    if (s->deadline_ms == 0) {
        conn_set_idle_ms(s->conn, s->cfg->idle_ms);
        return OK;
    }
    if (now_ms >= s->deadline_ms) {
        return bye_for_time(s);
    }
    conn_set_idle_ms(s->conn, s->deadline_ms - now_ms);
    return OK;
}

/* --- input --- */

static void command_drop(struct managesieve_session *s)
{
    managesieve_frame_refuse(&s->frame);
    (void)managesieve_script_reserve(s, 0);
}

static enum err literal_before_login(struct managesieve_session *s)
{
    if (s->frame.literal_bytes > ANONYMOUS_SKIP_BYTES_MAX) {
        return managesieve_reply_bye(s, NULL, "The literal is too large before the login");
    }
    if (s->frame.refused || s->frame.literal_bytes <= s->frame.line_bytes_max) {
        return OK;
    }
    command_drop(s);
    return managesieve_reply_bad(s, "The literal is too large before the login");
}

static enum err literal_of_user(struct managesieve_session *s)
{
    if (s->frame.literal_bytes > LOGGED_IN_SKIP_BYTES_MAX) {
        return managesieve_reply_bye(s, managesieve_too_large.code, managesieve_too_large.text);
    }
    if (s->frame.refused) {
        return OK;
    }
    if (s->frame.literal_bytes > LOGGED_IN_BYTES_MAX) {
        command_drop(s);
        return managesieve_reply_no(s, managesieve_too_large.code, managesieve_too_large.text);
    }
    if (!managesieve_script_reserve(s, s->frame.literal_bytes)) {
        command_drop(s);
        return managesieve_reply_result(s, ERR_OVERLOAD);
    }
    return OK;
}

static enum err command_conclude(struct managesieve_session *s)
{
    if (!s->frame.refused) {
        TRY(managesieve_dispatch(s));
    }
    managesieve_frame_reset(&s->frame);
    (void)managesieve_script_reserve(s, 0);
    if (s->state == MANAGESIEVE_LOGGED_IN) {
        s->deadline_ms = 0;
    }
    return OK;
}

static enum err input_advance(struct managesieve_session *s)
{
    size_t consumed;
    enum managesieve_frame_status status;
    if (s->state == MANAGESIEVE_LOGGED_IN) {
        managesieve_frame_widen(&s->frame, LOGGED_IN_LINE_BYTES_MAX);
    } else if (s->state == MANAGESIEVE_ANONYMOUS && auth_takes_tokens(s->cfg->auth)) {
        managesieve_frame_widen(&s->frame, SASL_TOKEN_LINE_BYTES_MAX);
    }
    TRY(managesieve_frame_feed(&s->frame, conn_peek(s->conn), &consumed, &status));
    conn_consume(s->conn, consumed);
    switch (status) {
    case MANAGESIEVE_FRAME_MORE:
        return OK;
    case MANAGESIEVE_FRAME_LITERAL:
        if (s->state == MANAGESIEVE_ANONYMOUS) {
            return literal_before_login(s);
        }
        return literal_of_user(s);
    case MANAGESIEVE_FRAME_LONG:
        command_drop(s);
        return managesieve_reply_bad(s, "The line is too long; send a script as a literal");
    case MANAGESIEVE_FRAME_DONE:
        return command_conclude(s);
    }
    UNREACHABLE();
}

/* --- callbacks --- */

static enum err managesieve_on_open(struct conn *c, void *session)
{
    struct managesieve_session *s = session;
    s->conn = c;
    s->cfg = conn_user(c);
    managesieve_frame_init(&s->frame);
    managesieve_login_forget(s);
    metric_inc(&metric_connections);
    if (conn_draining(c)) {
        return bye_for_drain(s);
    }
    if (!client_enter(s->cfg->clients, &s->client, conn_peer_addr(c), CLIENT_UNKNOWN)) {
        TRY(conn_write_str(c, MANAGESIEVE_REFUSAL));
        return ERR_CLOSED;
    }
    TRY(managesieve_capability_send(s, "Pillarbox ready"));
    return deadline_keep(s);
}

static enum err managesieve_on_input(struct conn *c, void *session)
{
    struct managesieve_session *s = session;
    while (conn_peek(c).n > 0 && !conn_draining(c)) {
        TRY(input_advance(s));
        if (conn_spliced(c)) {
            return OK;
        }
        TRY(deadline_keep(s));
    }
    if (conn_draining(c)) {
        return bye_for_drain(s);
    }
    return OK;
}

static enum err managesieve_on_event(struct conn *c, void *session, enum conn_event ev)
{
    (void)c;
    switch (ev) {
    case CONN_EVENT_TIMEOUT:
        return bye_for_time(session);
    case CONN_EVENT_DRAIN:
        return bye_for_drain(session);
    case CONN_EVENT_NOTIFY:
        break;
    }
    return OK;
}

static void managesieve_on_close(struct conn *c, void *session)
{
    struct managesieve_session *s = session;
    (void)c;
    if (s->conn == NULL) { /* never opened: a balancer has sent no header */
        return;
    }
    command_drop(s);
    sasl_fini(&s->sasl);
    client_leave(s->cfg->clients, &s->client);
}

const struct conn_proto managesieve_proto = {
    .name = "managesieve",
    .alpn = "managesieve",
    .session_bytes = sizeof(struct managesieve_session),
    .in_bytes_max = IN_BYTES_MAX,
    .idle_ms = 60 * 1000,
    .open = managesieve_on_open,
    .input = managesieve_on_input,
    .event = managesieve_on_event,
    .close = managesieve_on_close,
};
