/* A new password. */
#ifndef DEPLOY_PROGRAM_VERBS_USERS_CREDENTIALS_H
#define DEPLOY_PROGRAM_VERBS_USERS_CREDENTIALS_H

#include "deploy/program/verbs/call.h"

/* The parameter that verb_credentials reads. */
#define VERB_PASSWORD_PARAM                                                                                            \
    {                                                                                                                  \
        "password", PARAM_SECRET, 0, "the new password, or its hash", .label = "Password"                              \
    }

/* Asks for the password, and makes its verifiers. A password hash (of the kinds that `user import` takes) is recognised
 * as one. If its text became the password, anybody who has read the hash could log in. A hash of another kind, or a cut
 * one, is refused. */
MUST_CHECK enum err verb_credentials(struct verb *v, Pb__Credentials *out);

#endif /* DEPLOY_PROGRAM_VERBS_USERS_CREDENTIALS_H */
