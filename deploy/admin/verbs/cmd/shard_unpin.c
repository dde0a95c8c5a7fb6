#include "deploy/admin/verbs/cluster/shards.h"

static const struct verb_param shard_unpin_params[] = {
    {"shard", PARAM_NUMBER, PARAM_ARG, "Shard number. Shard 0 is the directory of domains and users.",
     .check = verb_shard_check},
    {NULL},
};

static enum err shard_unpin_run(struct verb *v)
{
    Pb__OpShardSet op = PB__OP_SHARD_SET__INIT;
    op.shard = (uint32_t)verb_number(v, "shard");
    op.unpin = true;
    return verb_shard_set(v, &op);
}

VERB(shard_unpin) = {
    .name = "shard unpin",
    .group = GROUP_CLUSTER,
    .help = "let the cluster place a shard's replicas and leader automatically again, after `shard move` or `shard "
            "transfer`",
    .params = shard_unpin_params,
    .run = shard_unpin_run,
    .route = "POST /v1/shards/{shard}/unpin",
};
