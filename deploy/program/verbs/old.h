/* What commands use that still take argv. */
#ifndef DEPLOY_PROGRAM_VERBS_OLD_H
#define DEPLOY_PROGRAM_VERBS_OLD_H

#include "deploy/program/verbs/call.h"
#include "deploy/program/verbs/users/account.h"
#include "deploy/program/ctl/ctl_words.h"

#define CTL_USAGE 2
MUST_CHECK bool old_server_config(struct verb *v, struct config *out);
int old_fail(const char *what, const char *name, enum err e);
int old_level_fail(const char *what, const char *name, enum err e);
int old_fail_why(const char *what, struct slice why, enum err e);
MUST_CHECK enum err old_credentials(struct verb *v, Pb__Credentials *out);
MUST_CHECK enum err old_password(struct verb *v, const char *what, struct slice *out);

#endif /* DEPLOY_PROGRAM_VERBS_OLD_H */
