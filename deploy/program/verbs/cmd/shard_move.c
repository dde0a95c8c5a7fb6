#include <stdio.h>
#include <time.h>

#include "deploy/program/verbs/cluster/nodes.h"

#define POLL_MS 250
#define LOOKS_MAX 80

static bool shard_move_has(const Pb__ReadShardResult *s, uint64_t node)
{
    for (size_t i = 0; i < s->n_servers; i++) {
        if (s->servers[i]->node == node && s->servers[i]->voter) {
            return true;
        }
    }
    return false;
}

/* While a replica takes the place of another, both vote for a moment. That is no group to pin. */
static enum err shard_move_look(struct verb *v, uint32_t shard, const Pb__ReadShardResult **out)
{
    for (int looks = 1;; looks++) {
        size_t voters = 0;
        TRY(verb_shard(v, shard, out));
        for (size_t i = 0; i < (*out)->n_servers; i++) {
            voters += (*out)->servers[i]->voter != 0;
        }
        if (voters % 2 == 1 || looks == LOOKS_MAX) {
            return OK;
        }
        nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
    }
}

/* The group's voters, with `to` in the place of `from`. */
static int shard_move_pin(struct verb *v, const Pb__ReadShardResult *s, uint64_t from, uint64_t to)
{
    uint64_t nodes[16];
    Pb__OpShardSet op = PB__OP_SHARD_SET__INIT;
    op.shard = s->shard;
    op.nodes = nodes;
    for (size_t i = 0; i < s->n_servers && op.n_nodes < sizeof(nodes) / sizeof(nodes[0]); i++) {
        if (s->servers[i]->voter) {
            nodes[op.n_nodes++] = s->servers[i]->node == from ? to : s->servers[i]->node;
        }
    }
    return verb_shard_set(v, "shard move", &op);
}

static int shard_move_refuse(uint32_t shard, const char *node, const char *why)
{
    fprintf(stderr, "pillarbox ctl: shard move: node %s %s of shard %u (see `pillarbox ctl shard status`)\n", node, why,
            shard);
    return 1;
}

static int shard_move_run(struct verb *v, int argc, char **argv)
{
    const Pb__ReadShardResult *s;
    uint32_t shard;
    uint64_t from;
    uint64_t to;
    bool no_wait = ctl_flag(&argc, argv, "--no-wait");
    if (argc != 3) {
        return CTL_USAGE;
    }
    if (!verb_shard_number(v, argv[0], &shard) || !verb_node_id(argv[1], &from) || !verb_node_id(argv[2], &to)) {
        return 1;
    }
    enum err e = shard_move_look(v, shard, &s);
    if (e != OK) {
        return old_fail("shard move", argv[0], e);
    }
    if (!shard_move_has(s, from)) {
        return shard_move_refuse(shard, argv[1], "is no voter");
    }
    if (shard_move_has(s, to)) {
        return shard_move_refuse(shard, argv[2], "is a voter already");
    }
    int status = shard_move_pin(v, s, from, to);
    if (status != 0 || no_wait) {
        return status;
    }
    return verb_shard_wait(v, "shard move", shard, shard_move_has, to);
}

VERB(shard_move) = {
    .name = "shard move",
    .old_args = "SHARD FROM-NODE TO-NODE [--no-wait]",
    .help = "let TO-NODE take FROM-NODE's place in a shard's group, and pin the group so; mail goes on",
    .old_run = shard_move_run,
};
