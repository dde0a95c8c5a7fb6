#include "deploy/program/verbs/cluster/nodes.h"

static int shard_unpin_run(struct verb *v, int argc, char **argv)
{
    Pb__OpShardSet op = PB__OP_SHARD_SET__INIT;
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!verb_shard_number(v, argv[0], &op.shard)) {
        return 1;
    }
    op.unpin = true;
    return verb_shard_set(v, "shard unpin", &op);
}

VERB(shard_unpin) = {
    .name = "shard unpin",
    .old_args = "SHARD",
    .help = "return a moved or transferred shard to automatic placement",
    .old_run = shard_unpin_run,
};
