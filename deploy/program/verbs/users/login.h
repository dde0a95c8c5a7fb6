/* What `ctl user disable` and `ctl user enable` share. */
#ifndef DEPLOY_PROGRAM_VERBS_USERS_LOGIN_H
#define DEPLOY_PROGRAM_VERBS_USERS_LOGIN_H

#include "deploy/program/verbs/verb.h"

/* Disables or enables an account's logins. Prints what failed, and returns the exit status. */
int verb_login_set(struct verb *v, const char *what, const char *name, bool disabled);

#endif /* DEPLOY_PROGRAM_VERBS_USERS_LOGIN_H */
