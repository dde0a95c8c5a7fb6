/* What `user disable` and `user enable` share. */
#ifndef DEPLOY_PROGRAM_VERBS_USERS_LOGIN_H
#define DEPLOY_PROGRAM_VERBS_USERS_LOGIN_H

#include "deploy/program/verbs/verb.h"

/* Disables or enables the logins of the user `name`. */
MUST_CHECK enum err verb_login_set(struct verb *v, const char *name, bool disabled);

#endif /* DEPLOY_PROGRAM_VERBS_USERS_LOGIN_H */
