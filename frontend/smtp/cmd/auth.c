#include <string.h>

#include "frontend/backend/access_check.h"
#include "frontend/smtp/session/smtp_session.h"
#include "frontend/smtp/smtp_state.h"
#include "frontend/smtp/syntax/smtp_words.h"
#include "proto/base/assert.h"
#include "proto/base/b64.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

/* RFC 4954, 4: base64 lines of up to 12,288 octets. */
#define AUTH_LINE_BYTES_MAX 12288

static bool auth_offered(const struct smtp_session *s)
{
    return s->cfg->auth != NULL && !s->authenticated && auth_allowed(s->cfg->auth, s->conn);
}

/* "=" is an empty response (RFC 4954, 4). ERR_INVAL: no base64; ERR_PROTOCOL: the client's "*". */
static enum err auth_decode(struct slice text, struct buf *out)
{
    if (slice_eq_str(text, "*")) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    if (slice_eq_str(text, "=")) {
        return OK;
    }
    return b64_decode(out, text);
}

static enum err take_response(struct smtp_session *s, bool *out_more);

/* The client's next line answers the challenge. */
static enum err auth_challenge(struct smtp_session *s)
{
    s->take_input = take_response;
    return conn_printf(s->conn, "334 %s\r\n", sasl_challenge(&s->sasl));
}

/* The account names who it was, if a log may. */
static enum err auth_refuse(struct smtp_session *s, enum err err)
{
    struct smtp_status st = smtp_status_of_auth(err);
    if (err == ERR_PROTOCOL) {
        return smtp_reply(s, 501, "5.7.0", "authentication cancelled");
    }
    smtp_metric_add(s->role, SMTP_METRIC_AUTH_FAILURES, 1);
    log_info("smtp.login_failed", "login failed", LOG_STR("role", smtp_role_name(s->role)),
             LOG_STR("user", s->account.name), LOG_STR("ip", conn_peer_ip(s->conn)), LOG_ERR(err));
    if (s->account.restricted) {
        st.text = ACCESS_REFUSAL_TEXT;
    }
    memset(&s->account, 0, sizeof(s->account));
    if ((st.code == 535 || err == ERR_THROTTLED) && ++s->auth_failures >= s->cfg->auth_failures_max) {
        return smtp_reply_close(s, 421, "4.7.0", "too many failed logins");
    }
    if (sasl_refuse(&s->sasl, err)) {
        return auth_challenge(s);
    }
    return smtp_reply_status(s, st);
}

static enum err session_begin(struct smtp_session *s, const struct auth_request *request)
{
    TRY(auth_login(s->cfg->auth, s->conn, request, &s->account));
    TRY(smtp_abuse_login(s));
    return backend_session_begin(s->cfg->backend, &s->account, s->conn);
}

static enum err sasl_login(struct smtp_session *s, const struct auth_request *request)
{
    enum err err = session_begin(s, request);
    if (err != OK) {
        return auth_refuse(s, err);
    }
    s->authenticated = true;
    log_info("smtp.login", "logged in", LOG_STR("role", smtp_role_name(s->role)), LOG_STR("user", s->account.name),
             LOG_STR("ip", conn_peer_ip(s->conn)));
    return smtp_reply_status(s, smtp_status_of_auth(OK));
}

/* decoded: why the response could not be decoded, or OK. */
static enum err auth_respond(struct smtp_session *s, enum err decoded, struct slice response)
{
    struct sasl_login login;
    if (sasl_is_refused(&s->sasl) && decoded != ERR_PROTOCOL) {
        return smtp_reply_status(s, smtp_status_of_auth(ERR_AUTH));
    }
    if (decoded != OK) {
        return auth_refuse(s, decoded);
    }
    enum err err = sasl_respond(&s->sasl, response, &login);
    if (err == ERR_LIMIT) { /* no user has such a name */
        err = ERR_AUTH;
    }
    if (err != OK) {
        return auth_refuse(s, err);
    }
    if (!login.complete) {
        return auth_challenge(s);
    }
    login.request.protocol = LOGIN_SUBMISSION;
    s->mechanism = login.mechanism;
    return sasl_login(s, &login.request);
}

static size_t auth_line_bytes_max(const struct smtp_session *s)
{
    if (sasl_step_has_token(s->sasl.step)) {
        return SASL_TOKEN_LINE_BYTES_MAX;
    }
    return AUTH_LINE_BYTES_MAX;
}

/* Ends the exchange unless auth_respond has sent another challenge. */
static enum err go_on(struct smtp_session *s, enum err decoded, struct slice response)
{
    s->take_input = NULL;
    enum err err = auth_respond(s, decoded, response);
    if (s->take_input == NULL) {
        sasl_fini(&s->sasl);
    }
    return err;
}

static enum err take_response(struct smtp_session *s, bool *out_more)
{
    struct slice line = slice_str("");
    size_t used = 0;
    enum line_result r = line_next(&s->line, conn_peek(s->conn), auth_line_bytes_max(s), &line, &used);
    *out_more = r != LINE_MORE;
    SCOPED(buf_wipe) struct buf response;
    buf_init(&response, auth_line_bytes_max(s));
    enum err err = ERR_INVAL;
    if (smtp_session_accepts_line(s, r, &line)) {
        err = auth_decode(slice_trim(line), &response);
    }
    conn_consume(s->conn, used); /* line lies in the input until here */
    if (*out_more) {
        return go_on(s, err, buf_slice(&response));
    }
    return OK;
}

static enum err auth_run(struct smtp_session *s, struct slice args)
{
    struct slice initial = args;
    const struct slice mechanism = smtp_word_cut(&initial);
    if (s->authenticated) {
        return smtp_reply(s, 503, "5.5.1", "already authenticated");
    }
    if (!auth_offered(s)) {
        return smtp_reply(s, 538, "5.7.11", "encryption required: STARTTLS first");
    }
    /* LOGIN is no standard, but Outlook knows no other mechanism. */
    const enum sasl_step first = sasl_first_step_offered(s->cfg->auth, mechanism);
    if (first == SASL_NONE) {
        return smtp_reply(s, 504, "5.5.4", "unknown mechanism");
    }
    if (s->state == SMTP_STATE_START) { /* Submission does not need the client's name. */
        smtp_session_greet(s, slice_str(""), true);
    }
    sasl_init(&s->sasl, first);
    if (initial.n == 0) {
        return auth_challenge(s);
    }
    SCOPED(buf_wipe) struct buf response;
    buf_init(&response, auth_line_bytes_max(s));
    enum err err = auth_decode(initial, &response);
    return go_on(s, err, buf_slice(&response));
}

static const char *auth_keyword_more(const struct smtp_session *s)
{
    if (auth_takes_tokens(s->cfg->auth)) {
        return " " SASL_TOKEN_MECHANISMS;
    }
    return "";
}

/* RFC 4954 */
SMTP_CMD(auth) = {
    .name = "AUTH",
    .roles = SMTP_ROLE_SUBMISSION,
    .states = SMTP_STATE_START | SMTP_STATE_READY,
    .args = SMTP_ARGS_REQUIRED,
    .syntax = "mechanism",
    .order = "AUTH is not allowed during a transaction",
    .last = true,
    .keyword = "AUTH " SASL_MECHANISMS,
    .offered = auth_offered,
    .keyword_more = auth_keyword_more,
    .run = auth_run,
};
