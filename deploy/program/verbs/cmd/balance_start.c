#include "deploy/program/verbs/cluster/balance.h"

static int balance_start_run(struct verb *v, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    return verb_balance_switch(v, "balance start", PB__NODE_MARK__MARK_OFF);
}

VERB(balance_start) = {
    .name = "balance start",
    .old_args = "",
    .help = "let the cluster even out fill, replicas and leaders again, after `balance stop`",
    .old_run = balance_start_run,
};
