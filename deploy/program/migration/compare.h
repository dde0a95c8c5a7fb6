/* Compares an account with its source, whatever the stamps say. */
#ifndef DEPLOY_PROGRAM_MIGRATION_COMPARE_H
#define DEPLOY_PROGRAM_MIGRATION_COMPARE_H

#include "deploy/program/migration/job.h"

/* The job's source is open. Each difference and each failure is a problem of the job. With `octets` it reads all bodies
 * of both sides. */
void compare_account(struct account_job *j, bool octets);

#endif /* DEPLOY_PROGRAM_MIGRATION_COMPARE_H */
