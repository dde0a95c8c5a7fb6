#include <stdio.h>
#include <string.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/cluster/nodes.h"

static enum err replicas_set(struct verb *v, uint32_t replicas)
{
    Pb__OpClusterSet op = PB__OP_CLUSTER_SET__INIT;
    const Pb__ReadMapResult *map;
    TRY(verb_map(v, &map));
    op.replicas = replicas;
    verb_audit(v, "cluster", arena_printf(&v->arena, "replicas=%u", verb_replicas(map)),
               arena_printf(&v->arena, "replicas=%u", replicas));
    return verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_CLUSTER_SET, &op.base, NULL);
}

static int cluster_replicas_run(struct verb *v, int argc, char **argv)
{
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (strlen(argv[0]) != 1 || strchr("135", argv[0][0]) == NULL) {
        fprintf(stderr, "pillarbox ctl: cluster replicas: 1, 3 or 5: an even number survives no more failures\n");
        return 1;
    }
    enum err e = replicas_set(v, (uint32_t)(argv[0][0] - '0'));
    if (e != OK) {
        return old_level_fail("cluster replicas", argv[0], e);
    }
    return 0;
}

VERB(cluster_replicas) = {
    .name = "cluster replicas",
    .old_args = "1|3|5",
    .help = "set how many replicas each shard has, where there are as many nodes (5 at first)",
    .old_run = cluster_replicas_run,
};
