/* What the commands about the planner share (storage/node/balance). */
#ifndef DEPLOY_PROGRAM_CTL_CTL_BALANCE_H
#define DEPLOY_PROGRAM_CTL_CTL_BALANCE_H

#include "deploy/program/ctl/ctl.h"
#include "proto/schema/placement.pb-c.h"

/* Asks the directory's leader; in the arena. */
MUST_CHECK enum err ctl_balance_read(struct ctl *c, const Pb__ReadBalance *req, const Pb__ReadBalanceResult **out);
/* Stops or starts balancing; explains a refusal and gives the exit status. */
int ctl_balance_switch(struct ctl *c, const char *what, Pb__NodeMark stop);

#endif /* DEPLOY_PROGRAM_CTL_CTL_BALANCE_H */
