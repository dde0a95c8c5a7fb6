#include "deploy/admin/verbs/cluster/balance.h"

static enum err balance_start_run(struct verb *v)
{
    return verb_balance_switch(v, PB__NODE_MARK__MARK_OFF);
}

VERB(balance_start) = {
    .name = "balance start",
    .group = GROUP_CLUSTER,
    .help = "let the cluster even out fill, replicas and leaders again, after `balance stop`",
    .run = balance_start_run,
    .route = "POST /v1/balance/start",
};
