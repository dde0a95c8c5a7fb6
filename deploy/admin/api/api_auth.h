/* Who sends a request: by its bearer token, or by the console's cookie (deploy/docs/operating/tokens.md). One struct
 * api_auth serves all threads. */
#pragma once

#include "deploy/admin/api/api_answer.h"
#include "deploy/admin/verbs/tokens/bearer.h"

#define API_AUTH_COOKIE "pillarbox-session"
#define API_AUTH_CONSOLE_FIELD "X-Pillarbox-Console" /* with any value; a change by cookie needs it */
#define API_AUTH_SET_COOKIE_BYTES 256
#define API_ELECTION_MS 5000 /* a request waits so long for a leader */

struct api_auth;

/* Both outlive it. The backend is a gateway's, for checking passwords; several threads call it. */
MUST_CHECK enum err api_auth_open(const struct config *c, struct backend *backend, struct api_auth **out,
                                  struct buf *why);
/* NULL is fine. */
void api_auth_close(struct api_auth *a);

/* The values of a request's fields; empty where it has none. */
struct api_auth_request {
    struct slice authorization;
    struct slice cookie;
    struct slice origin;
    bool has_console_field;
    bool changes;               /* its method is neither GET nor HEAD */
    bool without_majority;      /* its route has VERB_WITHOUT_MAJORITY */
    const char *client_address; /* "192.0.2.1" */
};

/* It points into itself, so it stays where it is. */
struct api_identity {
    struct verb_bearer bearer;       /* first: the principal's `token` is both */
    struct verb_principal principal; /* for struct verb_caller, */
    const char *login;               /* and this too */
    /* A verb has left the value of a Set-Cookie field for the answer, unless this is empty. */
    char set_cookie[API_AUTH_SET_COOKIE_BYTES];

    struct api_auth *auth;
    bool plain_origin;             /* the page came by http from the browser's own machine */
    bool leaderless;               /* a replica has verified the token, since no leader could */
    enum api_problem_kind refusal; /* The problem to answer with after ERR_AUTH. */
    struct arena arena;
};

/* Asks storage through v, which has made no call yet, and blocks. *out always needs api_identity_fini. After a failure
 * it is a stranger (ROLE_ANYONE), with which a route of that role runs all the same. ERR_AUTH: there is no valid token
 * (401). ERR_PERM: a change by cookie lacks API_AUTH_CONSOLE_FIELD (403). Others are those of storage. */
MUST_CHECK enum err api_auth_identify(struct api_auth *a, struct verb *v, const struct api_auth_request *r,
                                      struct api_identity *out);
void api_identity_fini(struct api_identity *id);

/* --- for api_sign_in.c --- */

struct account_ref;
/* The one whose principal runs the verb. */
struct api_identity *api_identity_of(const struct verb *v);
/* Checks a password for its client, as api_passwords_check does. */
MUST_CHECK enum err api_identity_log_in(struct verb *v, const char *user, struct slice password,
                                        struct account_ref *out);
/* That user has passed all steps of signing in, so this is the last login. */
void api_identity_record_login(const struct verb *v, const struct account_ref *user);
/* Makes it the holder of this token, which is copied. */
MUST_CHECK enum err api_identity_take(struct api_identity *id, const Pb__TokenState *given);

/* The verbs that only the API has: /v1/login, /v1/logout and /v1/me. Ends with NULL. */
extern const struct verb_def *const api_auth_verbs[];
