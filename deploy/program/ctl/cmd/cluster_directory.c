#include <stdio.h>
#include <stdlib.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_balance.h"
#include "deploy/program/ctl/ctl_level.h"
#include "deploy/program/ctl/ctl_nodes.h"
#include "storage/directory/cluster.h"

static enum err replicas_set(struct ctl *c, uint32_t replicas)
{
    Pb__OpPlacementSet op = PB__OP_PLACEMENT_SET__INIT;
    const Pb__ReadMapResult *map;
    TRY(ctl_level_await(c, LEVEL_PLANS));
    TRY(ctl_map(c, &map));
    uint32_t before = DIR_DIRECTORY_REPLICAS_MAX;
    if (map->cluster != NULL && map->cluster->directory_replicas != 0) {
        before = map->cluster->directory_replicas;
    }
    op.directory_replicas = replicas;
    ctl_audit(c, "cluster", arena_printf(&c->arena, "directory=%u", before),
              arena_printf(&c->arena, "directory=%u", replicas));
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_PLACEMENT_SET, &op.base, NULL);
}

static int cluster_directory_run(struct ctl *c, int argc, char **argv)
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
    enum err e = replicas_set(c, (uint32_t)replicas);
    if (e != OK) {
        return ctl_level_fail("cluster directory", argv[0], e);
    }
    return 0;
}

CTL_CMD(cluster_directory) = {
    .name = "cluster directory",
    .args = "NODES",
    .help = "set on how many nodes the directory lies, if there are as many (16 at first); it never has fewer replicas "
            "than other shards",
    .run = cluster_directory_run,
};
