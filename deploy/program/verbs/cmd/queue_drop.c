#include "deploy/program/verbs/sending/queue.h"

static int queue_drop_run(struct verb *v, int argc, char **argv)
{
    return verb_queue_change(v, PB__OP_QUEUE_CHANGE__HOW__DROP, argc, argv);
}

VERB(queue_drop) = {
    .name = "queue drop",
    .old_args = "(ID | FILTER... | --all) [--reason TEXT] [--json]",
    .help = "delete queued mail, and tell nobody (filters: see `queue list`)",
    .old_run = queue_drop_run,
};
