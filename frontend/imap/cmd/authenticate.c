#include "frontend/imap/imap_login.h"
#include "proto/base/b64.h"
#include "proto/base/scope.h"

struct authenticate_args {
    struct slice mechanism;
    bool has_initial;
    struct slice initial; /* base64; RFC 4959: "=" is the empty response */
};

/* authenticate = "AUTHENTICATE" SP auth-type [SP (base64 / "=")] */
static bool authenticate_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct authenticate_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp(c) || !imap_parse_atom(c, &a->mechanism)) {
        return false;
    }
    if (imap_take_sp(c)) {
        a->has_initial = true;
        if (!imap_parse_atom(c, &a->initial)) {
            return false;
        }
    }
    return imap_parse_end(c);
}

static bool authenticate_capable(const struct imap_session *s)
{
    return s->state == IMAP_STATE_NOT_AUTHENTICATED && imap_login_allowed(s);
}

static void authenticate_bad(struct imap_reply *out, const char *text)
{
    *out = (struct imap_reply){.status = IMAP_STATUS_BAD, .text = text};
}

static enum err login_line(struct imap_session *s, struct slice line);

/* One decoded response. True when the exchange goes on: the next prompt was written. */
static bool authenticate_step(struct imap_session *s, struct slice text, struct imap_reply *out)
{
    struct sasl_login login;
    enum err e = sasl_respond(&s->pending->sasl, text, &login);
    if (e == ERR_INVAL) {
        authenticate_bad(out, s->pending->sasl.step == SASL_PLAIN ? "Invalid PLAIN message" : "Invalid OAuth message");
        return false;
    }
    if (e != OK) {
        authenticate_bad(out, "User name is too long");
        return false;
    }
    if (login.complete) {
        e = imap_login(s, login.request, login.mechanism, &s->arena, out);
    }
    if (login.complete && (s->ended || !sasl_refuse(&s->pending->sasl, e))) {
        return false;
    }
    imap_wait_line(s, sasl_challenge(&s->pending->sasl), login_line);
    return true;
}

static void authenticate_respond(struct imap_session *s, struct slice base64)
{
    struct imap_reply reply = {.status = IMAP_STATUS_BAD, .text = "Invalid base64"};
    bool goes_on = false;
    base64 = slice_trim(base64);
    SCOPED_BUF(text, sasl_response_bytes_max(&s->pending->sasl));
    if (slice_eq_str(base64, "*")) {
        authenticate_bad(&reply, "Authentication was cancelled");
    } else if (sasl_is_refused(&s->pending->sasl)) {
        reply = imap_login_refusal(ERR_AUTH);
    } else if (b64_decode(&text, base64) == OK) {
        goes_on = authenticate_step(s, buf_slice(&text), &reply);
    }
    if (text.base != NULL) {
        explicit_bzero(text.base, text.cap);
    }
    if (!goes_on) {
        imap_wait_end(s, &reply);
    }
}

static enum err login_line(struct imap_session *s, struct slice line)
{
    authenticate_respond(s, line);
    return OK;
}

static enum err authenticate_run(struct imap_session *s, struct imap_command *cmd)
{
    const struct authenticate_args *a = cmd->args;
    const enum sasl_step first = sasl_first_step_offered(s->cfg->auth, a->mechanism);
    if (first == SASL_NONE) {
        return imap_no(cmd, "CANNOT", "Unknown mechanism");
    }
    if (!imap_login_allowed(s)) {
        return imap_no(cmd, "PRIVACYREQUIRED", "Passwords are accepted over TLS only");
    }
    TRY(imap_wait_begin(s, cmd));
    cmd->reply.silent = true;
    sasl_init(&s->pending->sasl, first);
    if (a->has_initial) {
        authenticate_respond(s, slice_eq_str(a->initial, "=") ? slice_make(NULL, 0) : a->initial);
        return OK;
    }
    imap_wait_line(s, sasl_challenge(&s->pending->sasl), login_line);
    return OK;
}

IMAP_CMD(authenticate) = {
    .name = "AUTHENTICATE",
    .capability = "SASL-IR AUTH=PLAIN AUTH=LOGIN",
    .capable = authenticate_capable,
    .states = IMAP_STATE_NOT_AUTHENTICATED,
    .flags = IMAP_CMD_NO_SYNC | IMAP_CMD_SECRET,
    .parse = authenticate_parse,
    .run = authenticate_run,
};
