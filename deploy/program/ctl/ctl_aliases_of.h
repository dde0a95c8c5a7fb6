/* The aliases that lead to an account, by however many steps. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_ALIASES_OF_H
#define DEPLOY_PROGRAM_CTL_CTL_ALIASES_OF_H

#include "deploy/program/ctl/ctl.h"

/* kind: "alias" or "catch-all". */
typedef void (*ctl_alias_found)(struct ctl *c, const char *user, const char *alias, const char *kind);
/* user: the account's name as it is stored. Resets the arena, so the name must lie elsewhere. */
MUST_CHECK enum err ctl_aliases_of(struct ctl *c, const char *user, struct account_id account, ctl_alias_found found);

#endif /* DEPLOY_PROGRAM_CTL_CTL_ALIASES_OF_H */
