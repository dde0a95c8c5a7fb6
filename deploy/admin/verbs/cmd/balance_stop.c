#include "deploy/admin/verbs/cluster/balance.h"

static enum err balance_stop_run(struct verb *v)
{
    return verb_balance_switch(v, PB__NODE_MARK__MARK_ON);
}

VERB(balance_stop) = {
    .name = "balance stop",
    .group = GROUP_CLUSTER,
    .help = "stop balancing disk usage, replicas and leaders; moves that have begun are finished, and replicas are "
            "still replaced if their node is drained, removed, or down for longer than cluster.replace_after",
    .run = balance_stop_run,
    .route = "POST /v1/balance/stop",
};
