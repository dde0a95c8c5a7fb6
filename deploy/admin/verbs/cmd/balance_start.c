#include "deploy/admin/verbs/cluster/balance.h"

static enum err balance_start_run(struct verb *v)
{
    return verb_balance_switch(v, PB__NODE_MARK__MARK_OFF);
}

VERB(balance_start) = {
    .name = "balance start",
    .group = GROUP_CLUSTER,
    .help = "resume balancing disk usage, replicas and leaders across the nodes after `balance stop`",
    .run = balance_start_run,
    .route = "POST /v1/balance/start",
};
