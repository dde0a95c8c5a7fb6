#include <inttypes.h>

#include "deploy/admin/verbs/cluster/damage.h"
#include "deploy/admin/verbs/cluster/shards.h"

static const struct verb_param shard_repair_params[] = {
    {"shard", PARAM_NUMBER, PARAM_ARG, "Shard number. Shard 0 is the directory of domains and users.",
     .check = verb_shard_check},
    {"from", PARAM_NUMBER, PARAM_OPTION | PARAM_REQUIRED, "ID of the node that has the correct replica.",
     .label = "NODE", .check = verb_node_check},
    {NULL},
};

/* No replica is given up for one that is not there. */
static enum err source_check(struct verb *v, const struct verb_node_list *nodes, const Pb__ReadScrub *req)
{
    enum err e = ERR_NOTFOUND;
    for (size_t i = 0; i < nodes->n; i++) {
        if (nodes->at[i].id == req->from && !nodes->at[i].down) {
            e = verb_scrub(v, req->from, req, NULL);
        }
    }
    if (e == ERR_NOTFOUND || e == ERR_STALE) {
        return verb_fail(v, e, "from",
                         CODED("repair.no_replica node shard", "node %" PRIu64 " has no working replica of shard %u"),
                         req->from, req->shard);
    }
    return verb_scrub_report(v, req->from, e);
}

/* ERR_NOTFOUND: the node has no replica to replace. */
static enum err replica_replace(struct verb *v, const struct verb_node *node, const Pb__ReadScrub *req)
{
    if (node->id == req->from) {
        return ERR_NOTFOUND;
    }
    if (node->down) {
        verb_warn(v,
                  CODED("repair.node_down node",
                        "node %" PRIu64
                        " is down, so it cannot be repaired now; if the node has a replica of the shard, "
                        "that replica will be compared with the other replicas when the node is back"),
                  node->id);
        return ERR_NOTFOUND;
    }
    const char *what = arena_printf(&v->arena, "shard=%u rebuilt_from=%" PRIu64, req->shard, req->from);
    TRY(verb_scrub_order(v, node->id, req, what, NULL));
    verb_say(v,
             CODED("repair.copying shard node from",
                   "shard %u: the replica of node %" PRIu64 " is copied anew from node %" PRIu64),
             req->shard, node->id, req->from);
    return OK;
}

/* It asks the nodes themselves, since the shard may have no leader. */
static enum err shard_repair_run(struct verb *v)
{
    struct verb_node_list nodes;
    Pb__ReadScrub req = PB__READ_SCRUB__INIT;
    enum err failed = OK;
    size_t others = 0;
    req.action = PB__READ_SCRUB__ACTION__REBUILD;
    req.shard = (uint32_t)verb_number(v, "shard");
    req.from = verb_number(v, "from");
    TRY(verb_node_list(v, &nodes));
    TRY(source_check(v, &nodes, &req));
    for (size_t i = 0; i < nodes.n; i++) {
        const enum err e = replica_replace(v, &nodes.at[i], &req);
        others += e != ERR_NOTFOUND;
        if (e != OK && e != ERR_NOTFOUND) {
            failed = verb_scrub_report(v, nodes.at[i].id, e);
        }
    }
    if (others == 0) {
        return verb_fail(v, ERR_NOTFOUND, "shard",
                         CODED("repair.nothing shard",
                               "no other node that is up has a replica of shard %u, so there is nothing to repair"),
                         req.shard);
    }
    return failed;
}

VERB(shard_repair) = {
    .name = "shard repair",
    .group = GROUP_RUNNING,
    .help = "replace all other replicas of a shard with copies of one replica, for use when they differ and no "
            "majority agrees; data that only the other replicas have is lost",
    .params = shard_repair_params,
    .run = shard_repair_run,
    .route = "POST /v1/shards/{shard}/repair",
    .traits = VERB_LONG,
};
