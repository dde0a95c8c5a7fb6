/* Makes many accounts with few writes: one for their names, and one for each shard. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_BATCH_H
#define DEPLOY_PROGRAM_CTL_CTL_BATCH_H

#include "deploy/program/ctl/ctl.h"

#define CTL_BATCH_MAX 200

/* Gives each row its account. Those that exist are left as they are; a name that was only reserved gets its account.
 * ERR_NOTFOUND: a domain is not ours. ERR_EXISTS: a name is an alias. */
MUST_CHECK enum err ctl_batch_make(struct ctl *c, Pb__OpAccountCreate *rows, size_t n);
/* The audit log's words for a new account. */
void ctl_batch_audit(struct ctl *c, const Pb__OpAccountCreate *row);

#endif /* DEPLOY_PROGRAM_CTL_CTL_BATCH_H */
