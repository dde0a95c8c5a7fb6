#include "frontend/auth/sasl.h"

#define USER_BYTES_MAX 1024

/* RFC 4616, 2: message = [authzid] UTF8NUL authcid UTF8NUL passwd */
enum err auth_sasl_plain(struct slice message, struct auth_request *io)
{
    size_t first = slice_find(message, '\0');
    struct slice rest = slice_sub(message, first + 1, message.n);
    size_t second = slice_find(rest, '\0');
    struct slice authzid = slice_sub(message, 0, first);
    struct slice authcid = slice_sub(rest, 0, second);
    struct slice password = slice_sub(rest, second + 1, rest.n);
    if (first == message.n || second == rest.n || authcid.n == 0 || password.n == 0 ||
        slice_find(password, '\0') != password.n) {
        return ERR_INVAL;
    }
    io->authzid = authzid;
    io->user = authcid;
    io->password = password;
    return OK;
}

enum sasl_step sasl_first_step(struct slice mechanism)
{
    if (slice_ieq_str(mechanism, "PLAIN")) {
        return SASL_PLAIN;
    }
    if (slice_ieq_str(mechanism, "LOGIN")) {
        return SASL_LOGIN_USER;
    }
    return SASL_NONE;
}

void sasl_init(struct sasl *s, enum sasl_step first)
{
    s->step = first;
    buf_init(&s->user, USER_BYTES_MAX);
}

void sasl_fini(struct sasl *s)
{
    s->step = SASL_NONE;
    buf_wipe(&s->user);
}

const char *sasl_challenge(const struct sasl *s)
{
    static const char *const challenges[] = {
        [SASL_NONE] = "",
        [SASL_PLAIN] = "",
        [SASL_LOGIN_USER] = "VXNlcm5hbWU6",     /* "Username:" */
        [SASL_LOGIN_PASSWORD] = "UGFzc3dvcmQ6", /* "Password:" */
    };
    return challenges[s->step];
}

enum err sasl_respond(struct sasl *s, struct slice response, struct sasl_login *out)
{
    struct sasl_login login = {.complete = true, .mechanism = "LOGIN"};
    if (s->step == SASL_LOGIN_USER) {
        TRY(buf_append_slice(&s->user, response));
        s->step = SASL_LOGIN_PASSWORD;
        login.complete = false;
    } else if (s->step == SASL_LOGIN_PASSWORD) {
        login.request.user = buf_slice(&s->user);
        login.request.password = response;
    } else {
        TRY(auth_sasl_plain(response, &login.request));
        login.mechanism = "PLAIN";
    }
    *out = login;
    return OK;
}
