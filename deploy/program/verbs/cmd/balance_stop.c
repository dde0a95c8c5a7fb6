#include "deploy/program/verbs/cluster/balance.h"

static int balance_stop_run(struct verb *v, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    return verb_balance_switch(v, "balance stop", PB__NODE_MARK__MARK_ON);
}

VERB(balance_stop) = {
    .name = "balance stop",
    .old_args = "",
    .help = "stop evening out fill, replicas and leaders; moves that have begun are finished, and nodes that are "
            "drained, removed or away are still replaced",
    .old_run = balance_stop_run,
};
