#include "frontend/imap/imap_login.h"

#include "frontend/backend/access_check.h"
#include "frontend/imap/imap_capability.h"
#include "frontend/imap/imap_metrics.h"
#include "frontend/imap/notify/imap_notify.h"
#include "frontend/imap/selected/imap_select.h"
#include "frontend/net/loop.h"
#include "frontend/proxy/proxy.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

/* These two undo each other: what one sets, the other sets back. */
static void imap_session_login(struct imap_session *s, const struct account_ref *account)
{
    s->account = *account;
    conn_set_user(s->conn, account->id.v, account->tenant);
    if (account->names.dot_separator) {
        imap_session_enable(s, IMAP_ENABLED_DOTS);
    }
    imap_session_enter(s, IMAP_STATE_AUTHENTICATED);
    imap_frame_limit(&s->frame, s->cfg->limits.line_bytes_max);
}

void imap_session_forget(struct imap_session *s)
{
    imap_notify_free(s);
    imap_unselect(s);
    client_logout(s->cfg->clients, &s->client);
    memset(&s->account, 0, sizeof(s->account));
    s->target.v = 0;
    conn_handle_detach(s->conn);
    s->enabled = 0;
    imap_session_enable(s, 0); /* the output follows the bits */
    s->state = IMAP_STATE_NOT_AUTHENTICATED;
    s->login_by_ms = loop_mono_ms(conn_loop(s->conn)) + 3 * s->cfg->login_ms;
    imap_frame_limit(&s->frame, s->cfg->limits.prelogin_bytes_max);
    conn_set_idle_ms(s->conn, s->cfg->login_ms);
}

bool imap_login_allowed(const struct imap_session *s)
{
    return auth_allowed(s->cfg->auth, s->conn);
}

struct imap_reply imap_login_refusal(enum err why)
{
    struct imap_error text = imap_error_of(why, IMAP_ABOUT_LOGIN);
    return (struct imap_reply){.status = IMAP_STATUS_NO, .code = text.code, .text = text.text};
}

static enum err login_refuse(struct imap_session *s, struct slice user, const char *mechanism, enum err e,
                             struct imap_reply *out)
{
    *out = imap_login_refusal(e);
    imap_metrics_login(false);
    log_info("imap.login_failed", "login refused", LOG_SLICE("user", user), LOG_STR("ip", conn_peer_ip(s->conn)),
             LOG_STR("origin", s->origin), LOG_STR("mechanism", mechanism), LOG_U64("conn", conn_id(s->conn)),
             LOG_ERR(e));
    if (e == ERR_AUTH || e == ERR_THROTTLED) {
        s->auth_failures++;
    }
    if (s->auth_failures >= s->cfg->limits.auth_failures_max) {
        imap_bye(s, "Too many failed logins", "failed logins");
    }
    return e;
}

/* The session stays unauthenticated here, and reads no further command. Some clients take the new capabilities only
 * from the untagged response, and others only from the code. */
static void login_pass_on(struct imap_session *s, struct proxy **io_proxy, struct arena *arena, struct imap_reply *out)
{
    struct slice answer = proxy_answer(*io_proxy);
    size_t last = answer.n - 1;
    while (last > 0 && answer.p[last - 1] != '\n') {
        last--;
    }
    struct slice code = slice_trim(slice_sub(answer, last + strlen("* "), answer.n));
    *out = (struct imap_reply){.status = IMAP_STATUS_OK, .code = arena_slice_str(arena, code), .text = "Logged in"};
    imap_out_slice(&s->out, answer);
    proxy_start(io_proxy);
}

enum err imap_login(struct imap_session *s, struct auth_request request, const char *mechanism, struct arena *arena,
                    struct imap_reply *out_reply)
{
    if (!imap_login_allowed(s)) {
        *out_reply = (struct imap_reply){
            .status = IMAP_STATUS_NO, .code = "PRIVACYREQUIRED", .text = "Passwords are accepted over TLS only"};
        return ERR_PERM;
    }
    uint64_t start_ms = loop_mono_ms(conn_loop(s->conn));
    struct account_ref account;
    request.protocol = LOGIN_IMAP;
    request.origin = slice_str(s->origin);
    SCOPED(proxy_drop) struct proxy *proxy = NULL;
    enum err e = proxy_login(s->cfg->proxies, s->cfg->auth, s->conn, &request, &account, &proxy);
    if (e == OK) {
        e = client_login(s->cfg->clients, &s->client, account.id);
    }
    if (e != OK) {
        e = login_refuse(s, request.user, mechanism, e, out_reply);
        out_reply->text = account.restricted ? ACCESS_REFUSAL_TEXT : out_reply->text;
        return e;
    }
    if (backend_session_begin(s->cfg->backend, &account, s->conn) != OK) {
        client_logout(s->cfg->clients, &s->client);
        return login_refuse(s, request.user, mechanism, ERR_OVERLOAD, out_reply);
    }
    imap_metrics_login(true);
    log_info("imap.login", "logged in", LOG_STR("user", account.name), LOG_STR("ip", conn_peer_ip(s->conn)),
             LOG_STR("origin", s->origin), LOG_STR("mechanism", mechanism),
             LOG_STR("tls", conn_tls_description(s->conn)), LOG_U64("ms", loop_mono_ms(conn_loop(s->conn)) - start_ms),
             LOG_U64("conn", conn_id(s->conn)));
    if (proxy != NULL) {
        login_pass_on(s, &proxy, arena, out_reply);
        return OK;
    }
    imap_session_login(s, &account);
    *out_reply =
        (struct imap_reply){.status = IMAP_STATUS_OK, .code = imap_capabilities(s, arena), .text = "Logged in"};
    return OK;
}
