#include "deploy/program/verbs/cluster/nodes.h"

static bool shard_transfer_leads(const Pb__ReadShardResult *s, uint64_t node)
{
    return s->leader == node;
}

static bool votes(struct verb *v, uint32_t shard, uint64_t node)
{
    const Pb__ReadShardResult *s;
    if (verb_shard(v, shard, &s) != OK) {
        return false;
    }
    for (size_t i = 0; i < s->n_servers; i++) {
        if (s->servers[i]->node == node && s->servers[i]->voter) {
            return true;
        }
    }
    return false;
}

static int shard_transfer_run(struct verb *v, int argc, char **argv)
{
    Pb__OpShardSet op = PB__OP_SHARD_SET__INIT;
    bool no_wait = ctl_flag(&argc, argv, "--no-wait");
    if (argc != 2) {
        return CTL_USAGE;
    }
    if (!verb_shard_number(v, argv[0], &op.shard) || !verb_node_id(argv[1], &op.leader)) {
        return 1;
    }
    if (!votes(v, op.shard, op.leader)) {
        return old_fail("shard transfer: the node is no voter of the shard (see `pillarbox ctl shard status`)", argv[1],
                        ERR_INVAL);
    }
    int status = verb_shard_set(v, "shard transfer", &op);
    if (status != 0 || no_wait) {
        return status;
    }
    return verb_shard_wait(v, "shard transfer", op.shard, shard_transfer_leads, op.leader);
}

VERB(shard_transfer) = {
    .name = "shard transfer",
    .old_args = "SHARD NODE [--no-wait]",
    .help = "let a voter lead a shard, now and whenever it is up",
    .old_run = shard_transfer_run,
};
