#include "deploy/program/ctl/ctl_queue.h"

static int queue_release_run(struct ctl *c, int argc, char **argv)
{
    return ctl_queue_change(c, PB__OP_QUEUE_CHANGE__HOW__RELEASE, argc, argv);
}

CTL_CMD(queue_release) = {
    .name = "queue release",
    .args = "(ID | FILTER... | --all) [--reason TEXT] [--json]",
    .help = "let held mail leave; with only --from USER, --from DOMAIN or --all also release held accounts (filters: "
            "see `queue list`)",
    .run = queue_release_run,
};
