#include "deploy/program/verbs/sending/queue.h"

static int queue_bounce_run(struct verb *v, int argc, char **argv)
{
    return verb_queue_change(v, PB__OP_QUEUE_CHANGE__HOW__BOUNCE, argc, argv);
}

VERB(queue_bounce) = {
    .name = "queue bounce",
    .old_args = "(ID | FILTER... | --all) [--reason TEXT] [--json]",
    .help = "return queued mail to its senders (filters: see `queue list`)",
    .old_run = queue_bounce_run,
};
