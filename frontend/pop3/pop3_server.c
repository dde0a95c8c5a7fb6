#include <string.h>

#include "frontend/pop3/pop3.h"
#include "frontend/pop3/pop3_session.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define LINE_BYTES_CAP 4096
#define IN_BYTES_MAX (32 * 1024)

METRIC_COUNTER(metric_connections, "pillarbox_pop3_connections_total", "Number of POP3 connections accepted.");

void pop3_server_config_init(struct pop3_server_config *cfg)
{
    memset(cfg, 0, sizeof(*cfg));
    cfg->hostname = "localhost";
    cfg->line_bytes_max = 2048;
    cfg->errors_max = 20;
    cfg->auth_failures_max = 5;
    cfg->messages_max = 1000000;
    cfg->login_ms = 60 * 1000;
    cfg->idle_ms = 600 * 1000;
    metric_register(&metric_connections);
}

static enum err pop3_server_drained(struct pop3_session *s)
{
    if (!conn_ended(s->conn)) {
        return pop3_reply_close(s, ERR_SHUTDOWN);
    }
    TRY(conn_write_str(s->conn, "-ERR [AUTH] this login has ended, log in again\r\n"));
    return ERR_CLOSED;
}

static enum err server_open(struct conn *c, void *session)
{
    struct pop3_session *s = session;
    s->conn = c;
    s->cfg = conn_user(c);
    s->active_ms = pop3_session_mono_ms(s);
    conn_set_idle_ms(c, s->cfg->login_ms);
    metric_inc(&metric_connections);
    TRY(pop3_session_enter(s, POP3_STATE_AUTHORIZATION));
    if (conn_draining(c)) {
        return pop3_server_drained(s);
    }
    if (!client_enter(s->cfg->clients, &s->client, conn_peer_addr(c), CLIENT_UNKNOWN)) {
        TRY(conn_write_str(c, "-ERR [SYS/TEMP] too many connections\r\n"));
        return ERR_CLOSED;
    }
    return conn_printf(c, "+OK %s ready\r\n", s->cfg->hostname);
}

/* One command, or *out_more = false when there is no complete line. Its end may be CRLF or LF. The line is copied (a
 * view of the input does not survive the command's first conn call) and wiped: it may have held a password. */
static enum err line_run(struct pop3_session *s, uint8_t *copy, size_t max, bool *out_more)
{
    struct slice line = slice_make(NULL, 0);
    size_t used = 0;
    enum line_result r = line_next(&s->line, conn_peek(s->conn), max, &line, &used);
    if (line.n > 0) {
        memcpy(copy, line.p, line.n);
    }
    conn_consume(s->conn, used);
    *out_more = r != LINE_MORE;
    if (r == LINE_MORE) {
        return OK;
    }
    if (r == LINE_LONG) {
        return pop3_dispatch_long(s);
    }
    enum err err = pop3_dispatch(s, slice_make(copy, line.n));
    explicit_bzero(copy, line.n);
    return err;
}

/* It is too long for a fiber's stack. */
static enum err token_line_run(struct pop3_session *s, bool *out_more)
{
    uint8_t *copy;
    SCOPED_BUF(memory, SASL_TOKEN_LINE_BYTES_MAX);
    TRY(buf_reserve(&memory, SASL_TOKEN_LINE_BYTES_MAX, &copy));
    return line_run(s, copy, SASL_TOKEN_LINE_BYTES_MAX, out_more);
}

static enum err one_line(struct pop3_session *s, bool *out_more)
{
    uint8_t copy[LINE_BYTES_CAP];
    if (sasl_step_has_token(s->sasl.step) || sasl_line_has_token(s->cfg->auth, conn_peek(s->conn))) {
        return token_line_run(s, out_more);
    }
    size_t max = s->take_line != NULL ? POP3_AUTH_LINE_BYTES_MAX : s->cfg->line_bytes_max;
    return line_run(s, copy, size_min(max, sizeof(copy)), out_more);
}

/* The idle timer restarts with each byte. This limits how long a client may take for a command or the login. */
static bool pop3_server_is_stalled(const struct pop3_session *s)
{
    uint64_t limit_ms = s->state == POP3_STATE_AUTHORIZATION ? s->cfg->login_ms : s->cfg->idle_ms;
    return pop3_session_mono_ms(s) - s->active_ms > limit_ms;
}

static enum err server_input(struct conn *c, void *session)
{
    struct pop3_session *s = session;
    bool more = true;
    if (pop3_server_is_stalled(s)) {
        return ERR_TIMEOUT;
    }
    while (more && conn_peek(c).n > 0) {
        TRY(one_line(s, &more));
        if (conn_spliced(c)) {
            return OK;
        }
        if (conn_draining(c)) {
            return pop3_server_drained(s);
        }
    }
    return OK;
}

/* RFC 1939, 3: the autologout closes the connection without a response, and deletes nothing. */
static enum err server_timeout(const struct pop3_session *s)
{
    if (s->state == POP3_STATE_TRANSACTION) {
        log_info("pop3.autologout", "idle session ended", LOG_STR("user", s->account.name),
                 LOG_STR("ip", conn_peer_ip(s->conn)));
    }
    return ERR_TIMEOUT;
}

static enum err server_event(struct conn *c, void *session, enum conn_event ev)
{
    struct pop3_session *s = session;
    (void)c;
    switch (ev) {
    case CONN_EVENT_TIMEOUT:
        return server_timeout(s);
    case CONN_EVENT_DRAIN: /* a login that waits for its response may end first */
        if (s->take_line != NULL) {
            return OK;
        }
        return pop3_server_drained(s);
    case CONN_EVENT_NOTIFY:
        return OK;
    }
    return OK;
}

static void server_close(struct conn *c, void *session)
{
    struct pop3_session *s = session;
    (void)c;
    if (s->cfg != NULL) {
        client_leave(s->cfg->clients, &s->client);
    }
    sasl_fini(&s->sasl);
    pop3_readahead_drop(s);
    pop3_drop_fini(&s->drop);
}

const struct conn_proto pop3_proto = {
    .name = "pop3",
    .alpn = "pop3",
    .session_bytes = sizeof(struct pop3_session),
    .in_bytes_max = IN_BYTES_MAX,
    .idle_ms = 60 * 1000,
    .open = server_open,
    .input = server_input,
    .event = server_event,
    .close = server_close,
};
