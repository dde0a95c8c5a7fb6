#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/schema/placement.pb-c.h"
#include "storage/directory/cluster.h"

static enum err nodes_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    if (slice_u64(slice_str(text), out) != OK || *out == 0 || *out > DIR_DIRECTORY_REPLICAS_MAX) {
        return verb_fail(
            v, ERR_INVAL, p->name,
            CODED("cluster.directory_replicas most",
                  "the directory must be stored on 1 to %d nodes; the directory is shard 0, which lists the "
                  "domains and users"),
            DIR_DIRECTORY_REPLICAS_MAX);
    }
    return OK;
}

static const struct verb_param cluster_directory_params[] = {
    {"nodes", PARAM_NUMBER, PARAM_SUBJECT,
     "Number of nodes that store a replica of the directory shard, which lists the domains and users.",
     .check = nodes_check},
    {NULL},
};

static enum err cluster_directory_run(struct verb *v)
{
    Pb__OpPlacementSet op = PB__OP_PLACEMENT_SET__INIT;
    const Pb__ReadMapResult *map;
    uint32_t before = DIR_DIRECTORY_REPLICAS_MAX;
    TRY(verb_map(v, &map));
    if (map->cluster != NULL && map->cluster->directory_replicas != 0) {
        before = map->cluster->directory_replicas;
    }
    op.directory_replicas = (uint32_t)verb_number(v, "nodes");
    verb_audit(v, "cluster", arena_printf(&v->arena, "directory=%u", before),
               arena_printf(&v->arena, "directory=%u", op.directory_replicas));
    return verb_directory_call(v, rpc_placement_set(&op));
}

VERB(cluster_directory) = {
    .name = "cluster directory",
    .group = GROUP_CLUSTER,
    .help = "set how many nodes store a replica of the directory shard, if the cluster has that many nodes (initially "
            "16); the directory shard never has fewer replicas than other shards",
    .params = cluster_directory_params,
    .run = cluster_directory_run,
    .route = "PUT /v1/cluster/directory",
};
