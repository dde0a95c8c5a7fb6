#include <stdio.h>
#include <stdlib.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/cluster/balance.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "storage/directory/cluster.h"

static enum err replicas_set(struct verb *v, uint32_t replicas)
{
    Pb__OpPlacementSet op = PB__OP_PLACEMENT_SET__INIT;
    const Pb__ReadMapResult *map;
    TRY(verb_require(v, FEATURE_PLANS));
    TRY(verb_map(v, &map));
    uint32_t before = DIR_DIRECTORY_REPLICAS_MAX;
    if (map->cluster != NULL && map->cluster->directory_replicas != 0) {
        before = map->cluster->directory_replicas;
    }
    op.directory_replicas = replicas;
    verb_audit(v, "cluster", arena_printf(&v->arena, "directory=%u", before),
               arena_printf(&v->arena, "directory=%u", replicas));
    return verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_PLACEMENT_SET, &op.base, NULL);
}

static int cluster_directory_run(struct verb *v, int argc, char **argv)
{
    char *end;
    if (argc != 1) {
        return CTL_USAGE;
    }
    const unsigned long replicas = strtoul(argv[0], &end, 10);
    if (*end != '\0' || argv[0][0] < '1' || argv[0][0] > '9' || replicas > DIR_DIRECTORY_REPLICAS_MAX) {
        fprintf(stderr, "pillarbox ctl: cluster directory: the directory lies on 1 to %d nodes\n",
                DIR_DIRECTORY_REPLICAS_MAX);
        return 1;
    }
    enum err e = replicas_set(v, (uint32_t)replicas);
    if (e != OK) {
        return old_level_fail("cluster directory", argv[0], e);
    }
    return 0;
}

VERB(cluster_directory) = {
    .name = "cluster directory",
    .old_args = "NODES",
    .help = "set on how many nodes the directory lies, if there are as many (16 at first); it never has fewer replicas "
            "than other shards",
    .old_run = cluster_directory_run,
};
