#include "frontend/auth/sasl.h"

#include "frontend/auth/sasl_token.h"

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

static const char *const mechanism_names[] = {
    [SASL_PLAIN] = "PLAIN",
    [SASL_LOGIN_USER] = "LOGIN",
    [SASL_OAUTHBEARER] = "OAUTHBEARER",
    [SASL_XOAUTH2] = "XOAUTH2",
};

enum sasl_step sasl_first_step(struct slice mechanism)
{
    for (size_t i = 0; i < sizeof(mechanism_names) / sizeof(mechanism_names[0]); i++) {
        if (mechanism_names[i] != NULL && slice_ieq_str(mechanism, mechanism_names[i])) {
            return (enum sasl_step)i;
        }
    }
    return SASL_NONE;
}

enum sasl_step sasl_first_step_offered(const struct auth *a, struct slice mechanism)
{
    enum sasl_step first = sasl_first_step(mechanism);
    if (sasl_step_has_token(first) && !auth_takes_tokens(a)) {
        return SASL_NONE;
    }
    return first;
}

bool sasl_step_has_token(enum sasl_step step)
{
    return step == SASL_OAUTHBEARER || step == SASL_XOAUTH2;
}

bool sasl_line_has_token(const struct auth *a, struct slice input)
{
    return (slice_istarts_with(input, "AUTH OAUTHBEARER ") || slice_istarts_with(input, "AUTH XOAUTH2 ")) &&
           auth_takes_tokens(a);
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
        [SASL_OAUTHBEARER] = "",
        [SASL_XOAUTH2] = "",
        [SASL_OAUTHBEARER_REFUSED] = "eyJzdGF0dXMiOiJpbnZhbGlkX3Rva2VuIn0=", /* {"status":"invalid_token"} */
        [SASL_XOAUTH2_REFUSED] =
            "eyJzdGF0dXMiOiI0MDEiLCJzY2hlbWVzIjoiYmVhcmVyIn0=", /* {"status":"401","schemes":"bearer"} */
    };
    return challenges[s->step];
}

size_t sasl_response_bytes_max(const struct sasl *s)
{
    if (sasl_step_has_token(s->step)) {
        return SASL_TOKEN_RESPONSE_BYTES_MAX;
    }
    return SASL_RESPONSE_BYTES_MAX;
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
    } else if (s->step == SASL_OAUTHBEARER) {
        TRY(sasl_oauthbearer_parse(response, &s->user, &login.request));
        login.mechanism = "OAUTHBEARER";
    } else if (s->step == SASL_XOAUTH2) {
        TRY(sasl_xoauth2_parse(response, &login.request));
        login.mechanism = "XOAUTH2";
    } else {
        TRY(auth_sasl_plain(response, &login.request));
        login.mechanism = "PLAIN";
    }
    *out = login;
    return OK;
}

bool sasl_refuse(struct sasl *s, enum err why)
{
    if (why == ERR_AUTH && s->step == SASL_OAUTHBEARER) {
        s->step = SASL_OAUTHBEARER_REFUSED;
    } else if (why == ERR_AUTH && s->step == SASL_XOAUTH2) {
        s->step = SASL_XOAUTH2_REFUSED;
    }
    return sasl_is_refused(s);
}

bool sasl_is_refused(const struct sasl *s)
{
    return s->step == SASL_OAUTHBEARER_REFUSED || s->step == SASL_XOAUTH2_REFUSED;
}
