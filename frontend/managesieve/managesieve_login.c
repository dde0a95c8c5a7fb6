/* The SASL exchange and the login (RFC 5804, 2.1). */
#include "frontend/backend/access_check.h"
#include "frontend/managesieve/managesieve_session.h"
#include "frontend/net/loop.h"
#include "frontend/proxy/proxy.h"
#include "proto/base/b64.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

METRIC_COUNTER(metric_logins, "pillarbox_managesieve_logins_total", "Number of successful ManageSieve logins.");
METRIC_COUNTER(metric_login_failures, "pillarbox_managesieve_login_failures_total",
               "Number of failed ManageSieve logins.");

void managesieve_login_forget(struct managesieve_session *s)
{
    client_logout(s->cfg->clients, &s->client);
    conn_handle_detach(s->conn);
    memset(&s->account, 0, sizeof(s->account));
    s->state = MANAGESIEVE_ANONYMOUS;
    s->deadline_ms = loop_mono_ms(conn_loop(s->conn)) + s->cfg->login_ms;
}

static struct managesieve_status status_of_login(enum err why)
{
    if (why == ERR_AUTH) {
        return (struct managesieve_status){NULL, "Authentication failed"};
    }
    if (why == ERR_PERM) {
        return (struct managesieve_status){NULL, "This account is disabled"};
    }
    if (why == ERR_THROTTLED) {
        return (struct managesieve_status){"TRYLATER", "Too many failed logins, try again in a minute"};
    }
    if (why == ERR_LIMIT) {
        return (struct managesieve_status){"TRYLATER", "You have too many sessions"};
    }
    return managesieve_status_of(ERR_UNAVAILABLE);
}

/* account: as auth_login has left it, since what was typed may be a password. */
static enum err login_deny(struct managesieve_session *s, const struct account_ref *account, const char *mechanism,
                           enum err why)
{
    metric_inc(&metric_login_failures);
    log_info("managesieve.login_failed", "login refused", LOG_STR("user", account->name),
             LOG_STR("ip", conn_peer_ip(s->conn)), LOG_STR("mechanism", mechanism), LOG_U64("conn", conn_id(s->conn)),
             LOG_ERR(why));
    if ((why == ERR_AUTH || why == ERR_THROTTLED) && ++s->auth_failures >= s->cfg->auth_failures_max) {
        return managesieve_reply_bye(s, NULL, "Too many failed logins");
    }
    if (sasl_is_refused(&s->sasl)) {
        return managesieve_login_challenge(s);
    }
    if (why == ERR_AUTHZ) {
        return managesieve_reply_bad(s, "Acting for others is not allowed");
    }
    struct managesieve_status status = status_of_login(why);
    return managesieve_reply_no(s, status.code, account->restricted ? ACCESS_REFUSAL_TEXT : status.text);
}

static enum err login_admit(struct managesieve_session *s, const struct sasl_login *login, struct account_ref *out,
                            struct proxy **out_proxy)
{
    struct auth_request request = login->request;
    request.protocol = LOGIN_MANAGESIEVE;
    TRY(proxy_login(s->cfg->proxies, s->cfg->auth, s->conn, &request, out, out_proxy));
    TRY(client_login(s->cfg->clients, &s->client, out->id));
    if (backend_session_begin(s->cfg->backend, out, s->conn) != OK) {
        client_logout(s->cfg->clients, &s->client);
        return ERR_OVERLOAD;
    }
    return OK;
}

static enum err login_conclude(struct managesieve_session *s, const struct sasl_login *login)
{
    struct account_ref account = {.version = 0};
    SCOPED(proxy_drop) struct proxy *proxy = NULL;
    enum err e = login_admit(s, login, &account, &proxy);
    if (!sasl_refuse(&s->sasl, e)) {
        sasl_fini(&s->sasl);
    }
    if (e != OK) {
        return login_deny(s, &account, login->mechanism, e);
    }
    metric_inc(&metric_logins);
    log_info("managesieve.login", "logged in", LOG_STR("user", account.name), LOG_STR("ip", conn_peer_ip(s->conn)),
             LOG_STR("mechanism", login->mechanism), LOG_STR("tls", conn_tls_description(s->conn)),
             LOG_U64("conn", conn_id(s->conn)));
    if (proxy != NULL) {
        TRY(conn_write_slice(s->conn, proxy_answer(proxy)));
        proxy_start(&proxy);
        return OK;
    }
    s->account = account;
    s->state = MANAGESIEVE_LOGGED_IN;
    /* No capabilities follow, as our mechanisms have no security layer (response-authenticate in RFC 5804, 4). */
    return managesieve_reply_ok(s, "Logged in");
}

enum err managesieve_login_challenge(struct managesieve_session *s)
{
    return conn_printf(s->conn, "\"%s\"\r\n", sasl_challenge(&s->sasl));
}

enum err managesieve_login_respond(struct managesieve_session *s, struct slice base64)
{
    struct sasl_login login;
    SCOPED(buf_wipe) struct buf response;
    buf_init(&response, sasl_response_bytes_max(&s->sasl));
    if (slice_eq_str(base64, "*")) {
        return managesieve_reply_bad(s, "Authentication was cancelled");
    }
    if (sasl_is_refused(&s->sasl)) {
        sasl_fini(&s->sasl);
        return managesieve_reply_no(s, NULL, status_of_login(ERR_AUTH).text);
    }
    if (b64_decode(&response, base64) != OK) {
        return managesieve_reply_bad(s, "Invalid base64");
    }
    enum err e = sasl_respond(&s->sasl, buf_slice(&response), &login);
    if (e != OK) {
        return managesieve_reply_bad(s, "The response is not valid for this mechanism");
    }
    if (!login.complete) {
        return managesieve_login_challenge(s);
    }
    return login_conclude(s, &login);
}
