#include "deploy/program/ctl/ctl_balance.h"

static int balance_stop_run(struct ctl *c, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    return ctl_balance_switch(c, "balance stop", PB__NODE_MARK__MARK_ON);
}

CTL_CMD(balance_stop) = {
    .name = "balance stop",
    .args = "",
    .help = "stop evening out fill, replicas and leaders; moves that have begun are finished, and nodes that are "
            "drained, removed or away are still replaced",
    .run = balance_stop_run,
};
