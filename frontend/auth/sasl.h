/* The server's side of the SASL mechanisms PLAIN (RFC 4616) and LOGIN, which asks for the user and then the password.
 * Pure: the protocol carries challenges and responses, and checks the password (auth.h). */
#ifndef FRONTEND_AUTH_SASL_H
#define FRONTEND_AUTH_SASL_H

#include "frontend/auth/auth.h"
#include "proto/base/buf.h"

#ifdef __cplusplus
extern "C" {
#endif

#define SASL_MECHANISMS "PLAIN LOGIN"
#define SASL_RESPONSE_BYTES_MAX 4096 /* decoded */

/* What the next response is. */
enum sasl_step { SASL_NONE, SASL_PLAIN, SASL_LOGIN_USER, SASL_LOGIN_PASSWORD };

struct sasl { /* zeroed: no exchange runs */
    enum sasl_step step;
    struct buf user; /* of LOGIN, until the password comes */
};

/* The texts lie in the exchange and in its last response. */
struct sasl_login {
    bool complete; /* false: the next challenge is due */
    const char *mechanism;
    struct auth_request request; /* without protocol and origin */
};

/* SASL_NONE: there is no such mechanism. */
enum sasl_step sasl_first_step(struct slice mechanism);
void sasl_init(struct sasl *s, enum sasl_step first);
/* Ends the exchange, and wipes what it holds. Also for a zeroed one. */
void sasl_fini(struct sasl *s);
/* In base64. */
const char *sasl_challenge(const struct sasl *s);
/* Takes a decoded response. ERR_INVAL: it is no PLAIN message. ERR_LIMIT:
 * the user's name is too long. ERR_NOMEM. */
MUST_CHECK enum err sasl_respond(struct sasl *s, struct slice response, struct sasl_login *out);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_AUTH_SASL_H */
