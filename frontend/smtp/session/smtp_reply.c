#include "frontend/smtp/session/smtp_reply.h"

#include "frontend/smtp/session/smtp_session.h"

static enum err write_reply(struct smtp_session *s, int code, const char *enhanced, const char *text)
{
    s->last_code = code;
    return conn_printf(s->conn, "%d %s %s\r\n", code, enhanced, text);
}

/* Counts the client's errors. Beyond the soft limit its next command waits; at the hard limit the session ends. */
static enum err penalize(struct smtp_session *s)
{
    s->errors++;
    if (s->errors - s->errors_excused >= s->cfg->errors_hard) {
        return smtp_reply_close(s, 421, "4.7.0", "too many errors");
    }
    if (s->errors > s->cfg->errors_soft && !smtp_abuse_is_allowlisted(s)) {
        smtp_tarpit_delay(s, s->cfg->error_delay_ms);
    }
    return OK;
}

/* LMTP's client is a mail server that we trust: recipients and messages that it is refused are no misbehaviour of its
 * own, and each recipient is owed its reply (RFC 2033, 4.2). */
static bool is_error(const struct smtp_session *s, int code)
{
    return code >= 500 && (s->role != SMTP_ROLE_LMTP || code < 510);
}

enum err smtp_reply(struct smtp_session *s, int code, const char *enhanced, const char *text)
{
    if (is_error(s, code)) {
        TRY(penalize(s));
    }
    return write_reply(s, code, enhanced, text);
}

enum err smtp_reply_status(struct smtp_session *s, struct smtp_status st)
{
    if (st.code == 421) {
        return smtp_reply_close(s, st.code, st.enhanced, st.text);
    }
    return smtp_reply(s, st.code, st.enhanced, st.text);
}

/* An old address list has the same unknown recipients at each retry, so a 421 would keep its message from the known
 * ones for good. */
enum err smtp_reply_refused_rcpt(struct smtp_session *s, struct smtp_status st)
{
    const bool may_deliver = s->authenticated || s->envelope.n_rcpts > 0;
    if (st.code >= 550 && is_error(s, st.code) && may_deliver && s->errors_excused < s->cfg->recipients_max) {
        s->errors_excused++;
    }
    return smtp_reply_status(s, st);
}

void smtp_reply_forget_errors(struct smtp_session *s)
{
    s->errors = 0;
    s->errors_excused = 0;
}

enum err smtp_reply_close(struct smtp_session *s, int code, const char *enhanced, const char *text)
{
    TRY(write_reply(s, code, enhanced, text));
    return ERR_CLOSED;
}
