#include "frontend/managesieve/managesieve_session.h"

/* RFC 5804, 2.1 */
static enum err managesieve_authenticate(struct managesieve_session *s, const struct managesieve_value *args)
{
    enum sasl_step first = sasl_first_step_offered(s->cfg->auth, args[0].text);
    if (first == SASL_NONE) {
        return managesieve_reply_no(s, NULL, "Unknown mechanism");
    }
    if (!auth_allowed(s->cfg->auth, s->conn)) {
        return managesieve_reply_no(s, "ENCRYPT-NEEDED", "Passwords are accepted over TLS only");
    }
    sasl_init(&s->sasl, first);
    if (args[1].given) {
        return managesieve_login_respond(s, args[1].text);
    }
    return managesieve_login_challenge(s);
}

MANAGESIEVE_CMD(authenticate) = {
    .name = "AUTHENTICATE",
    .states = MANAGESIEVE_ANONYMOUS,
    .args = {MANAGESIEVE_ARG_STRING, MANAGESIEVE_ARG_OPTIONAL},
    .syntax = "\"mechanism\" [\"response\"]",
    .run = managesieve_authenticate,
};
