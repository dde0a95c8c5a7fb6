#include "deploy/program/verbs/sending/queue.h"

static int queue_release_run(struct verb *v, int argc, char **argv)
{
    return verb_queue_change(v, PB__OP_QUEUE_CHANGE__HOW__RELEASE, argc, argv);
}

VERB(queue_release) = {
    .name = "queue release",
    .old_args = "(ID | FILTER... | --all) [--reason TEXT] [--json]",
    .help = "let held mail leave; with only --from USER, --from DOMAIN or --all also release held accounts (filters: "
            "see `queue list`)",
    .old_run = queue_release_run,
};
