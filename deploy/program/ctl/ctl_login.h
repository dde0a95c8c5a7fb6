/* What `ctl user disable` and `ctl user enable` share. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_LOGIN_H
#define DEPLOY_PROGRAM_CTL_CTL_LOGIN_H

#include "deploy/program/ctl/ctl.h"

/* Disables or enables an account's logins. Prints what failed, and returns the exit status. */
int ctl_login_set(struct ctl *c, const char *what, const char *name, bool disabled);

#endif /* DEPLOY_PROGRAM_CTL_CTL_LOGIN_H */
