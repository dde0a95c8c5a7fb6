#include "deploy/program/ctl/ctl_balance.h"

static int balance_start_run(struct ctl *c, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    return ctl_balance_switch(c, "balance start", PB__NODE_MARK__MARK_OFF);
}

CTL_CMD(balance_start) = {
    .name = "balance start",
    .args = "",
    .help = "let the cluster even out fill, replicas and leaders again, after `balance stop`",
    .run = balance_start_run,
};
