#include "deploy/program/ctl/ctl_queue.h"

static int queue_bounce_run(struct ctl *c, int argc, char **argv)
{
    return ctl_queue_change(c, PB__OP_QUEUE_CHANGE__HOW__BOUNCE, argc, argv);
}

CTL_CMD(queue_bounce) = {
    .name = "queue bounce",
    .args = "(ID | FILTER... | --all) [--reason TEXT] [--json]",
    .help = "return queued mail to its senders (filters: see `queue list`)",
    .run = queue_bounce_run,
};
