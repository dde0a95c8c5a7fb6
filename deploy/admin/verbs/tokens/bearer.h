/* What a caller of the API has shown, and the checks that follow from it. */
#pragma once

#include <netinet/in.h>

#include "deploy/admin/verbs/context/context.h"
#include "proto/schema/token.pb-c.h"

/* The `token` of a struct verb_principal. */
struct verb_bearer {
    const Pb__Token *token; /* NULL: a stranger */
    const char *person;     /* The address of the user whose access restrictions bind the token, or "". */
    char client[INET6_ADDRSTRLEN];
    const char *console_url; /* of the process that serves it; may be NULL */
    /* Checks a user's own password as a login does, within the same limits. ERR_AUTH, ERR_THROTTLED. */
    enum err (*password_check)(struct verb *v, const char *address, struct slice password);
};

/* NULL for ctl. */
const Pb__Token *verb_bearer_token(const struct verb *v);
/* False for a token without the right `domain_moves`. The directory's entry must then compare the owners too, since
 * another request may come between a check and the write. */
bool verb_may_move(const struct verb *v);
/* Returns the address of the person whose session or token is calling, or NULL for ctl and independent tokens. */
const char *verb_bearer_person(const struct verb *v);
/* Returns true if the caller is this user: it has a token for the mailbox, or a session or token of that person. */
bool verb_bearer_is_user(const struct verb *v, const char *user);
/* Returns whether the token has the right `domain_moves`. */
bool verb_token_may_move(const Pb__Token *t);

/* Returns whether the caller has every right of this token or grant. Networks and lifetime are compared only if both
 * have the same role. */
bool verb_bearer_includes(const struct verb *v, const Pb__TokenState *other);

/* Call this before a change that could divert a user's mail, such as a forward or a script. It applies
 * verb_administrator_guard to the address in `param`, unless the caller has the role `user` or `param` is no address.
 */
MUST_CHECK enum err verb_diversion_guard(struct verb *v, const char *param);
/* Whoever can set a mailbox's password gets the role that it was granted. So this must pass before a user is changed.
 * ERR_PERM, which it reports: the user is an administrator with rights that the caller lacks. It passes if there is no
 * such user. It costs two calls, but none for ctl. param may be NULL. */
MUST_CHECK enum err verb_administrator_guard(struct verb *v, const char *param, const char *address);
/* Whether verb_administrator_guard would refuse the caller. This function reports nothing. */
MUST_CHECK enum err verb_administrator_outranks(struct verb *v, const char *address, bool *out);

/* Requires that the PARAM_SECRET of this name is the user's password. Reports its failure: ERR_PERM with the code
 * wrong_password, or ERR_THROTTLED. Only the API can check it. */
MUST_CHECK enum err verb_password_confirm(struct verb *v, const char *param, const char *address);
