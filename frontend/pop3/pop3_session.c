#include "frontend/pop3/pop3_session.h"

#include "frontend/backend/access_check.h"
#include "frontend/proxy/proxy.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

METRIC_COUNTER(metric_logins, "pillarbox_pop3_logins_total", "Number of successful POP3 logins.");
METRIC_COUNTER(metric_login_failures, "pillarbox_pop3_login_failures_total", "Number of failed POP3 logins.");

enum err pop3_session_enter(struct pop3_session *s, enum pop3_state state)
{
    static const enum pop3_state before[] = {
        [POP3_STATE_AUTHORIZATION] = POP3_STATE_NONE,
        [POP3_STATE_TRANSACTION] = POP3_STATE_AUTHORIZATION,
        [POP3_STATE_UPDATE] = POP3_STATE_TRANSACTION,
    };
    if (s->state == before[state]) {
        s->state = state;
        return OK;
    }
    log_error("pop3.state", "a POP3 command attempted an invalid session state transition", LOG_U64("from", s->state),
              LOG_U64("to", state), LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)));
    return pop3_reply_close(s, ERR_INVAL);
}

uint64_t pop3_session_mono_ms(const struct pop3_session *s)
{
    if (s->cfg->clock != NULL) {
        return clock_mono_ms(s->cfg->clock);
    }
    return clock_mono_ms(clock_system());
}

bool pop3_session_auth_allowed(const struct pop3_session *s)
{
    return s->cfg->auth != NULL && auth_allowed(s->cfg->auth, s->conn);
}

/* A proxied session has no maildrop here. */
static enum err session_begin(struct pop3_session *s, const struct proxy *proxy)
{
    if (proxy == NULL) {
        TRY(pop3_drop_open(&s->drop, s->cfg->backend, &s->account, s->cfg->messages_max));
    }
    return backend_session_begin(s->cfg->backend, &s->account, s->conn);
}

/* auth_login has left the user's name in s->account, if it may be logged. */
static enum err refuse_login(struct pop3_session *s, enum err why)
{
    metric_inc(&metric_login_failures);
    log_info("pop3.login_failed", "login failed", LOG_STR("user", s->account.name),
             LOG_STR("ip", conn_peer_ip(s->conn)), LOG_ERR(why));
    s->user[0] = '\0';
    if ((why == ERR_AUTH || why == ERR_THROTTLED) && ++s->auth_failures >= s->cfg->auth_failures_max) {
        return pop3_reply_close(s, why);
    }
    if (sasl_refuse(&s->sasl, why)) {
        return OK;
    }
    if (why == ERR_PERM && s->account.restricted) {
        return conn_write_str(s->conn, "-ERR [AUTH] " ACCESS_REFUSAL_TEXT "\r\n");
    }
    if (why == ERR_PERM) {
        return conn_write_str(s->conn, "-ERR [AUTH] this account is disabled\r\n");
    }
    return pop3_reply_err(s, why);
}

static enum err log_in(struct pop3_session *s, struct auth_request request, struct proxy **out_proxy)
{
    request.protocol = LOGIN_POP3;
    TRY(proxy_login(s->cfg->proxies, s->cfg->auth, s->conn, &request, &s->account, out_proxy));
    TRY(client_login(s->cfg->clients, &s->client, s->account.id));
    const enum err err = session_begin(s, *out_proxy);
    if (err != OK) {
        pop3_drop_fini(&s->drop);
        client_logout(s->cfg->clients, &s->client);
    }
    return err;
}

static enum err pop3_pass_on(struct pop3_session *s, struct proxy **io_proxy)
{
    metric_inc(&metric_logins);
    log_info("pop3.login", "logged in at the source (the old server from which the account is migrating)",
             LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)));
    TRY(conn_write_slice(s->conn, proxy_answer(*io_proxy)));
    proxy_start(io_proxy);
    return OK;
}

enum err pop3_session_login(struct pop3_session *s, struct auth_request request)
{
    SCOPED(proxy_drop) struct proxy *proxy = NULL;
    enum err err = log_in(s, request, &proxy);
    if (err != OK) {
        return refuse_login(s, err == ERR_NOTFOUND || err == ERR_STALE ? ERR_UNAVAILABLE : err);
    }
    if (proxy != NULL) {
        return pop3_pass_on(s, &proxy);
    }
    TRY(pop3_session_enter(s, POP3_STATE_TRANSACTION));
    conn_set_user(s->conn, s->account.id.v, s->account.tenant);
    metric_inc(&metric_logins);
    log_info("pop3.login", "logged in", LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)),
             LOG_U64("messages", s->drop.n), LOG_U64("octets", s->drop.octets));
    s->active_ms = pop3_session_mono_ms(s);
    conn_set_idle_ms(s->conn, s->cfg->idle_ms);
    return conn_printf(s->conn, "+OK maildrop has %u messages (%llu octets)\r\n", (unsigned)s->drop.n,
                       (unsigned long long)s->drop.octets);
}

enum err pop3_session_message(struct pop3_session *s, struct slice number, uint32_t *out_index, bool *out_found)
{
    uint64_t n = 0;
    *out_found = false;
    if (slice_u64(slice_trim(number), &n) != OK) {
        return pop3_reply_bad(s, "invalid message number");
    }
    if (n == 0 || n > s->drop.n || s->drop.deleted[n - 1] != 0) {
        return pop3_reply_bad(s, "no such message");
    }
    *out_index = (uint32_t)(n - 1);
    *out_found = true;
    return OK;
}
