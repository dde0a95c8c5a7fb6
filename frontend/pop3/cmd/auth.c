#include "frontend/pop3/pop3_session.h"
#include "proto/base/b64.h"
#include "proto/base/scope.h"

static enum err auth_take_response(struct pop3_session *s, struct slice text);

static enum err auth_challenge_send(struct pop3_session *s)
{
    s->take_line = auth_take_response;
    return conn_printf(s->conn, "+ %s\r\n", sasl_challenge(&s->sasl));
}

static enum err auth_log_in(struct pop3_session *s, struct slice text)
{
    struct sasl_login login;
    SCOPED(buf_wipe) struct buf message;
    buf_init(&message, sasl_response_bytes_max(&s->sasl));
    if (slice_eq_str(text, "*")) {
        return pop3_reply_bad(s, "cancelled");
    }
    if (sasl_is_refused(&s->sasl)) {
        return pop3_reply_err(s, ERR_AUTH);
    }
    if (b64_decode(&message, text) != OK || sasl_respond(&s->sasl, buf_slice(&message), &login) != OK) {
        return pop3_reply_bad(s, "cannot decode the credentials");
    }
    TRY(pop3_session_login(s, login.request));
    if (sasl_is_refused(&s->sasl)) {
        return auth_challenge_send(s);
    }
    return OK;
}

/* A response in base64. It ends the exchange, unless a token is refused. */
static enum err auth_take_response(struct pop3_session *s, struct slice text)
{
    enum err err = auth_log_in(s, slice_trim(text));
    if (s->take_line == NULL) {
        sasl_fini(&s->sasl);
    }
    return err;
}

static const char *auth_token_mechanisms(const struct pop3_session *s)
{
    if (auth_takes_tokens(s->cfg->auth)) {
        return " " SASL_TOKEN_MECHANISMS;
    }
    return "";
}

static enum err auth_list(struct pop3_session *s)
{
    TRY(conn_write_str(s->conn, "+OK\r\nPLAIN\r\n"));
    if (auth_takes_tokens(s->cfg->auth)) {
        TRY(conn_write_str(s->conn, "OAUTHBEARER\r\nXOAUTH2\r\n"));
    }
    return conn_write_str(s->conn, ".\r\n");
}

/* RFC 5034 */
static enum err auth_run(struct pop3_session *s, struct slice args)
{
    struct slice words = slice_trim(args);
    struct slice mechanism = slice_sub(words, 0, slice_find(words, ' '));
    if (!pop3_session_auth_allowed(s)) {
        return pop3_reply_bad(s, "encryption required: STLS first");
    }
    if (words.n == 0) { /* older clients ask for the list so */
        return auth_list(s);
    }
    const enum sasl_step first = sasl_first_step_offered(s->cfg->auth, mechanism);
    if (first == SASL_NONE || first == SASL_LOGIN_USER) { /* USER and PASS do what LOGIN would */
        return pop3_reply_bad(s, "unknown mechanism");
    }
    struct slice initial = slice_trim(slice_sub(words, mechanism.n, words.n));
    sasl_init(&s->sasl, first);
    if (initial.n > 0) {
        return auth_take_response(s, initial);
    }
    return auth_challenge_send(s);
}

POP3_CMD(auth) = {
    .name = "AUTH",
    .states = POP3_STATE_AUTHORIZATION,
    .args = POP3_ARGS_OPTIONAL,
    .capability = "SASL PLAIN",
    .offered = pop3_session_auth_allowed,
    .capability_more = auth_token_mechanisms,
    .run = auth_run,
};
