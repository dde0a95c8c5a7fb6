/* What the commands about the planner share (storage/node/balance). */
#ifndef DEPLOY_PROGRAM_VERBS_CLUSTER_BALANCE_H
#define DEPLOY_PROGRAM_VERBS_CLUSTER_BALANCE_H

#include "deploy/program/verbs/verb.h"
#include "proto/schema/placement.pb-c.h"

/* Asks the directory's leader; in the arena. */
MUST_CHECK enum err verb_balance_read(struct verb *v, const Pb__ReadBalance *req, const Pb__ReadBalanceResult **out);
/* Stops or starts balancing. */
MUST_CHECK enum err verb_balance_switch(struct verb *v, Pb__NodeMark stop);

#endif /* DEPLOY_PROGRAM_VERBS_CLUSTER_BALANCE_H */
