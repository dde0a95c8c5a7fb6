/* A password that a verb is given, or its hash. The functions report what is wrong with it. One that is easy to
 * guess (weak_password.h) is refused to the console, and gives other callers a warning. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"
#include "frontend/auth/credentials_hash.h"

/* The parameter that verb_credentials reads. */
#define VERB_PASSWORD_PARAM                                                                                            \
    {                                                                                                                  \
        "password", PARAM_SECRET, 0, "The new password, or a hash of it.", .label = "Password"                         \
    }

/* Asks for the password, and makes its verifiers. A password hash (of the kinds that `user import` takes) is recognised
 * as one. If its text became the password, anybody who has read the hash could log in. A hash of another kind, or a cut
 * one, is refused. */
MUST_CHECK enum err verb_credentials(struct verb *v, Pb__Credentials *out);
/* Works like verb_credentials, but returns a copy of `has` if that already has the password. `has` may be NULL. */
MUST_CHECK enum err verb_credentials_replace(struct verb *v, const Pb__Credentials *has, Pb__Credentials *out);

/* It is checked, but nothing is hashed yet. */
struct verb_password {
    struct slice text; /* in the arena: the password, or "{SCHEME}hash"; empty: none was given */
    bool is_hash;
    bool unsalted;
};

/* Asks for the secret of this name, which must not look like a hash. */
MUST_CHECK enum err verb_password_take(struct verb *v, const char *param, struct verb_password *out);
/* The same where the user is not the verb's subject. */
MUST_CHECK enum err verb_password_take_for(struct verb *v, const char *param, const char *address,
                                           struct verb_password *out);
/* The same for a hash. scheme: of one that names none; may be NULL. A caller with a scope may give no costly one. */
MUST_CHECK enum err verb_hash_take(struct verb *v, const char *param, const char *scheme, struct verb_password *out);
/* Whether the account has it already. A hash also counts if a login has replaced it since it was given. */
MUST_CHECK enum err verb_password_is_set(const struct verb_password *p, const Pb__Credentials *has, bool *out);
/* What is stored for it; in the arena. */
MUST_CHECK enum err verb_password_make(struct verb *v, const struct verb_password *p, Pb__Credentials *out);
/* Whether only a login URL has the password. One of our own would outlast the user's removal from that server. */
bool verb_password_is_external(const Pb__ResolvedTarget *user, const Pb__Credentials *has);
