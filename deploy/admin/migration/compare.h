/* Compares an account with its source, whatever the change tokens say. */
#pragma once

#include "deploy/admin/migration/job/job.h"

/* The job's source is open. Each difference and each failure is a problem of the job. With `octets` it reads all bodies
 * of both sides. */
void compare_account(struct account_job *j, bool octets);
