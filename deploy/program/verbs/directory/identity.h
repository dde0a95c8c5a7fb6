/* What the commands that change a user's grants share. */
#ifndef DEPLOY_PROGRAM_VERBS_DIRECTORY_IDENTITY_H
#define DEPLOY_PROGRAM_VERBS_DIRECTORY_IDENTITY_H

#include "deploy/program/verbs/directory/setting.h"

/* `at` is the address's place among the grants, or their number if it is not there; the list has room for it. False:
 * the reason was printed, and nothing is stored. */
typedef bool (*verb_identity_edit)(Pb__Identities *identities, char *address, size_t at);

/* For the arguments USER ADDRESS...: runs the edit for each address, and stores the result. Returns the exit status. */
int verb_identity_change(struct verb *v, const char *what, int argc, char **argv, verb_identity_edit edit);
/* Prints what failed, and returns the exit status. */
int old_identity_fail(const char *what, const char *user, enum err e);

#endif /* DEPLOY_PROGRAM_VERBS_DIRECTORY_IDENTITY_H */
