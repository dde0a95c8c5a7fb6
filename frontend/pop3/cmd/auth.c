#include "frontend/pop3/pop3_session.h"
#include "proto/base/b64.h"
#include "proto/base/scope.h"

static enum err plain_parse(struct slice text, struct buf *message, struct auth_request *io)
{
    TRY(b64_decode(message, text));
    return auth_sasl_plain(buf_slice(message), io);
}

/* The PLAIN message in base64. */
static enum err auth_plain(struct pop3_session *s, struct slice text)
{
    struct auth_request request = {.protocol = LOGIN_POP3};
    SCOPED(buf_wipe) struct buf message;
    buf_init(&message, POP3_AUTH_LINE_BYTES_MAX);
    if (slice_eq_str(text, "*")) {
        return pop3_reply_bad(s, "cancelled");
    }
    if (plain_parse(text, &message, &request) != OK) {
        return pop3_reply_bad(s, "cannot decode the credentials");
    }
    return pop3_session_login(s, request);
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
        return conn_write_str(s->conn, "+OK\r\nPLAIN\r\n.\r\n");
    }
    if (!slice_ieq_str(mechanism, "PLAIN")) {
        return pop3_reply_bad(s, "unknown mechanism");
    }
    struct slice initial = slice_trim(slice_sub(words, mechanism.n, words.n));
    if (initial.n > 0) {
        return auth_plain(s, initial);
    }
    s->take_line = auth_plain;
    return conn_write_str(s->conn, "+ \r\n");
}

POP3_CMD(auth) = {
    .name = "AUTH",
    .states = POP3_STATE_AUTHORIZATION,
    .args = POP3_ARGS_OPTIONAL,
    .capability = "SASL PLAIN",
    .offered = pop3_session_auth_allowed,
    .run = auth_run,
};
