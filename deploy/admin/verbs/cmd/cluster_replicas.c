#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/verb.h"

static enum err odd_number_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    if (strlen(text) != 1 || strchr("135", text[0]) == NULL) {
        return verb_fail(
            v, ERR_INVAL, p->name,
            CODED("cluster.replicas",
                  "the number of replicas must be 1, 3 or 5; an even number tolerates no more failures than the "
                  "odd number below it"));
    }
    return slice_u64(slice_str(text), out);
}

static const struct verb_param cluster_replicas_params[] = {
    {"replicas", PARAM_NUMBER, PARAM_SUBJECT, "Number of replicas of each shard: 1, 3 or 5.", .label = "1|3|5",
     .check = odd_number_check},
    {NULL},
};

static enum err cluster_replicas_run(struct verb *v)
{
    Pb__OpClusterSet op = PB__OP_CLUSTER_SET__INIT;
    const Pb__ReadMapResult *map;
    TRY(verb_map(v, &map));
    op.replicas = (uint32_t)verb_number(v, "replicas");
    verb_audit(v, "cluster", arena_printf(&v->arena, "replicas=%u", verb_replicas(map)),
               arena_printf(&v->arena, "replicas=%u", op.replicas));
    return verb_directory_call(v, rpc_cluster_set(&op));
}

VERB(cluster_replicas) = {
    .name = "cluster replicas",
    .group = GROUP_CLUSTER,
    .help = "set how many replicas each shard has, if the cluster has that many nodes (initially 5)",
    .params = cluster_replicas_params,
    .run = cluster_replicas_run,
    .route = "PUT /v1/cluster/replicas",
};
