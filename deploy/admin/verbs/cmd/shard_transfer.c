#include "deploy/admin/verbs/cluster/nodes.h"
#include "deploy/admin/verbs/cluster/shards.h"

static const struct verb_param shard_transfer_params[] = {
    {"shard", PARAM_NUMBER, PARAM_ARG, "Shard number. Shard 0 is the directory of domains and users.",
     .check = verb_shard_check},
    {"node", PARAM_NUMBER, PARAM_ARG,
     "ID of the node that is to lead the shard. The node must be a voter of the shard.", .check = verb_node_check},
    {"no_wait", PARAM_FLAG, PARAM_OPTION,
     "Start the leadership transfer, and return without waiting for it to finish."},
    {NULL},
};

static bool is_led_by(const Pb__ReadShardResult *s, uint64_t node)
{
    return s->leader == node;
}

static enum err shard_transfer_run(struct verb *v)
{
    Pb__OpShardSet op = PB__OP_SHARD_SET__INIT;
    const Pb__ReadShardResult *s;
    op.shard = (uint32_t)verb_number(v, "shard");
    op.leader = verb_number(v, "node");
    TRY(verb_shard(v, op.shard, &s));
    if (!verb_shard_has_voter(s, op.leader)) {
        return verb_fail(
            v, ERR_INVAL, "node",
            CODED("shard.no_voter node shard", "node %s is not a voter of shard %u (see `pillarbox ctl shard status`)"),
            verb_text(v, "node"), op.shard);
    }
    TRY(verb_shard_set(v, &op));
    if (verb_given(v, "no_wait")) {
        return OK;
    }
    return verb_shard_wait(v, op.shard, is_led_by, op.leader);
}

VERB(shard_transfer) = {
    .name = "shard transfer",
    .group = GROUP_CLUSTER,
    .help = "transfer a shard's leadership to one of its voters, which then leads whenever it is up",
    .params = shard_transfer_params,
    .rows = verb_shard_cells,
    .forms = FORM_LINES,
    .run = shard_transfer_run,
    .route = "POST /v1/shards/{shard}/transfer",
    .traits = VERB_LONG,
};
