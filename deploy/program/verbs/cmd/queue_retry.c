#include "deploy/program/verbs/sending/queue.h"

static int queue_retry_run(struct verb *v, int argc, char **argv)
{
    return verb_queue_change(v, PB__OP_QUEUE_CHANGE__HOW__RETRY, argc, argv);
}

VERB(queue_retry) = {
    .name = "queue retry",
    .old_args = "(ID | FILTER... | --all) [--reason TEXT] [--json]",
    .help = "try waiting mail now (filters: see `queue list`)",
    .old_run = queue_retry_run,
};
