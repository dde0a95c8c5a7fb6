#include "deploy/program/ctl/ctl_queue.h"

static int queue_drop_run(struct ctl *c, int argc, char **argv)
{
    return ctl_queue_change(c, PB__OP_QUEUE_CHANGE__HOW__DROP, argc, argv);
}

CTL_CMD(queue_drop) = {
    .name = "queue drop",
    .args = "(ID | FILTER... | --all) [--reason TEXT] [--json]",
    .help = "delete queued mail, and tell nobody (filters: see `queue list`)",
    .run = queue_drop_run,
};
