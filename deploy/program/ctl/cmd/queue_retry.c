#include "deploy/program/ctl/ctl_queue.h"

static int queue_retry_run(struct ctl *c, int argc, char **argv)
{
    return ctl_queue_change(c, PB__OP_QUEUE_CHANGE__HOW__RETRY, argc, argv);
}

CTL_CMD(queue_retry) = {
    .name = "queue retry",
    .args = "(ID | FILTER... | --all) [--reason TEXT] [--json]",
    .help = "try waiting mail now (filters: see `queue list`)",
    .run = queue_retry_run,
};
