/* What the commands about the planner share (storage/node/balance). */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/schema/placement.pb-c.h"

/* Asks the directory's leader; in the arena. */
MUST_CHECK enum err verb_balance_read(struct verb *v, const Pb__ReadBalance *req, const Pb__ReadBalanceResult **out);
/* Stops or starts balancing. */
MUST_CHECK enum err verb_balance_switch(struct verb *v, Pb__NodeMark stop);
