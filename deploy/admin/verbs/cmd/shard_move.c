#include "deploy/admin/verbs/cluster/nodes.h"
#include "deploy/admin/verbs/cluster/shards.h"

#define POLL_MS 250
#define POLLS_MAX 80
#define VOTERS_MAX 16

static const struct verb_param shard_move_params[] = {
    {"shard", PARAM_NUMBER, PARAM_ARG, "Shard number. Shard 0 is the directory of domains and users.",
     .check = verb_shard_check},
    {"from_node", PARAM_NUMBER, PARAM_ARG,
     "ID of the node to move the replica from. The node must be a voter of the shard.", .check = verb_node_check},
    {"to_node", PARAM_NUMBER, PARAM_ARG, "ID of the node to move the replica to.", .check = verb_node_check},
    {"no_wait", PARAM_FLAG, PARAM_OPTION, "Start the move, and return without waiting for it to finish."},
    {NULL},
};

/* While a replica takes the place of another, both vote for a moment. That is no group to pin. */
static enum err odd_group_read(struct verb *v, uint32_t shard, const Pb__ReadShardResult **out)
{
    for (int polls = 1;; polls++) {
        size_t voters = 0;
        TRY(verb_shard(v, shard, out));
        for (size_t i = 0; i < (*out)->n_servers; i++) {
            voters += (*out)->servers[i]->voter != 0;
        }
        if (voters % 2 == 1 || polls == POLLS_MAX) {
            return OK;
        }
        backend_pause(POLL_MS);
    }
}

/* The group's voters, with `to` in the place of `from`. */
static enum err group_pin(struct verb *v, const Pb__ReadShardResult *s, uint64_t from, uint64_t to)
{
    uint64_t nodes[VOTERS_MAX];
    Pb__OpShardSet op = PB__OP_SHARD_SET__INIT;
    op.shard = s->shard;
    op.nodes = nodes;
    for (size_t i = 0; i < s->n_servers && op.n_nodes < VOTERS_MAX; i++) {
        if (s->servers[i]->voter) {
            nodes[op.n_nodes++] = s->servers[i]->node == from ? to : s->servers[i]->node;
        }
    }
    return verb_shard_set(v, &op);
}

static enum err node_fail(struct verb *v, const char *param, const struct phrase *why, uint32_t shard)
{
    return verb_fail(
        v, ERR_INVAL, param,
        CODED("shard.wrong_node node reason shard", "node %s %p of shard %u (see `pillarbox ctl shard status`)"),
        verb_text(v, param), NESTED(why), shard);
}

static enum err shard_move_run(struct verb *v)
{
    const uint32_t shard = (uint32_t)verb_number(v, "shard");
    const uint64_t from = verb_number(v, "from_node");
    const uint64_t to = verb_number(v, "to_node");
    const Pb__ReadShardResult *s = NULL;
    TRY(verb_report(v, odd_group_read(v, shard, &s), verb_text(v, "shard")));
    if (!verb_shard_has_voter(s, from)) {
        return node_fail(v, "from_node", PHRASE("shard.is_no_voter", "is not a voter"), shard);
    }
    if (verb_shard_has_voter(s, to)) {
        return node_fail(v, "to_node", PHRASE("shard.is_voter", "is already a voter"), shard);
    }
    TRY(group_pin(v, s, from, to));
    if (verb_given(v, "no_wait")) {
        return OK;
    }
    return verb_shard_wait(v, shard, verb_shard_has_voter, to);
}

VERB(shard_move) = {
    .name = "shard move",
    .group = GROUP_CLUSTER,
    .help = "move a shard's replica from FROM-NODE to TO-NODE, and exempt the shard from automatic placement until "
            "`shard unpin`; mail service continues during the move",
    .summary = "move a shard's replica from `from_node` to `to_node`, and exempt the shard from automatic placement "
               "until it is unpinned; mail service continues during the move",
    .params = shard_move_params,
    .rows = verb_shard_cells,
    .forms = FORM_LINES,
    .run = shard_move_run,
    .route = "POST /v1/shards/{shard}/move",
    .traits = VERB_LONG,
};
