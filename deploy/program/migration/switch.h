/* Makes remote accounts local (README.md). */
#ifndef DEPLOY_PROGRAM_MIGRATION_SWITCH_H
#define DEPLOY_PROGRAM_MIGRATION_SWITCH_H

#include "deploy/program/migration/run.h"

/* An account that fails is counted and named, and stays remote, with its lasting hold if it had one. One that is local
 * already loses only its hold. */
MUST_CHECK enum err switch_accounts(struct run *r);

#endif /* DEPLOY_PROGRAM_MIGRATION_SWITCH_H */
