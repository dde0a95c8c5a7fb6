/* The server's side of SASL: PLAIN (RFC 4616); LOGIN, which asks for the user and then the password; OAUTHBEARER
 * (RFC 7628) and its forerunner XOAUTH2. The protocol carries challenges and responses, and logs in (auth.h). */
#pragma once

#include "frontend/auth/auth.h"
#include "proto/base/buf.h"

#define SASL_MECHANISMS "PLAIN LOGIN"
#define SASL_TOKEN_MECHANISMS "OAUTHBEARER XOAUTH2" /* offered while auth_takes_tokens */
#define SASL_RESPONSE_BYTES_MAX 4096                /* decoded */
#define SASL_TOKEN_RESPONSE_BYTES_MAX (17 * 1024)   /* decoded: a token of 16 KiB, and what stands around it */
#define SASL_TOKEN_LINE_BYTES_MAX (24 * 1024)       /* a command with that response in base64 */

/* What the next response is. */
enum sasl_step {
    SASL_NONE,
    SASL_PLAIN,
    SASL_LOGIN_USER,
    SASL_LOGIN_PASSWORD,
    SASL_OAUTHBEARER,
    SASL_XOAUTH2,
    SASL_OAUTHBEARER_REFUSED, /* the client's answer to the error; it means nothing */
    SASL_XOAUTH2_REFUSED,
};

struct sasl { /* zeroed: no exchange runs */
    enum sasl_step step;
    struct buf user; /* of LOGIN, until the password comes; of OAUTHBEARER, unescaped */
};

/* The texts lie in the exchange and in its last response. */
struct sasl_login {
    bool complete; /* false: the next challenge is due */
    const char *mechanism;
    struct auth_request request; /* without protocol and origin */
};

/* SASL_NONE: there is no such mechanism. */
enum sasl_step sasl_first_step(struct slice mechanism);
/* The same, of the mechanisms that are offered now. */
enum sasl_step sasl_first_step_offered(const struct auth *a, struct slice mechanism);
/* Whether the response has a token, and so may be long. */
bool sasl_step_has_token(enum sasl_step step);
/* Whether the input begins with "AUTH", a blank, an offered mechanism with a token, and a blank: POP3 and SMTP then
 * allow a line of SASL_TOKEN_LINE_BYTES_MAX. a may be NULL. */
bool sasl_line_has_token(const struct auth *a, struct slice input);

void sasl_init(struct sasl *s, enum sasl_step first);
/* Ends the exchange, and wipes what it holds. Also for a zeroed one. */
void sasl_fini(struct sasl *s);
/* In base64. */
const char *sasl_challenge(const struct sasl *s);
/* Of the next response, decoded. */
size_t sasl_response_bytes_max(const struct sasl *s);
/* Takes a decoded response. ERR_INVAL: it is no message of the mechanism. ERR_LIMIT: the user's name is too long.
 * ERR_NOMEM. */
MUST_CHECK enum err sasl_respond(struct sasl *s, struct slice response, struct sasl_login *out);

/* The login has failed with this error. True: a token was refused, so a challenge is due that says so, and the failure
 * is told after the client's answer (RFC 7628, 3.2.2). */
bool sasl_refuse(struct sasl *s, enum err why);
/* Whether that answer is awaited. It does not go to sasl_respond. */
bool sasl_is_refused(const struct sasl *s);
