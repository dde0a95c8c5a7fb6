#include <stdio.h>

#include "deploy/program/ctl/ctl_owner.h"
#include "deploy/program/join/join.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/node/node_dir.h"
#include "deploy/program/ctl/ctl.h"

static enum err others_check(const struct config *server, struct buf *why)
{
    TRY(join_no_cluster_check(server, why));
    if (join_is_automatic(server)) {
        return EXPLAIN(why, ERR_PERM,
                       "cluster.start is %s, so the nodes start by themselves; their logs say what they wait for",
                       server->cluster_start);
    }
    return OK;
}

/* A directory that has an identity is refused later, and for that reason. */
static bool may_found(struct verb *v)
{
    struct node_identity id;
    struct config server;
    SCOPED_BUF(why, 4096);
    if (node_dir_read(ctl_of(v)->data_dir, &id, &why) != ERR_NOTFOUND) {
        return true;
    }
    if (!old_server_config(v, &server)) {
        return false;
    }
    buf_reset(&why);
    enum err e = others_check(&server, &why);
    config_fini(&server);
    if (e != OK) {
        (void)old_fail_why("cluster init", buf_slice(&why), e);
    }
    return e == OK;
}

static int cluster_init_run(struct verb *v, int argc, char **argv)
{
    const char *shards_text = ctl_option(&argc, argv, "--shards");
    uint64_t shards = ctl_of(v)->default_shards;
    struct node_identity id;
    char hex[33];
    if (argc != 0 || (shards_text != NULL && slice_u64(slice_str(shards_text), &shards) != OK) || shards == 0) {
        return CTL_USAGE;
    }
    if (!may_found(v)) {
        return 1;
    }
    SCOPED_BUF(why, 4096);
    enum err e = node_dir_found(ctl_of(v)->data_dir, (uint32_t)u64_min(shards, UINT32_MAX), &id, &why);
    ctl_owner_keep(ctl_of(v)->data_dir);
    if (e != OK) {
        struct slice w = buf_slice(&why);
        fprintf(stderr, "pillarbox ctl: cluster init: %.*s\n", (int)w.n, (const char *)w.p);
        return 1;
    }
    u128_hex(&id.cluster, hex);
    printf("cluster %s, node %llu, %u shards\n", hex, (unsigned long long)id.node.v, id.shards);
    return 0;
}

CTL_CMD(cluster_init) = {
    .name = "cluster init",
    .old_args = "[--shards N]",
    .help = "make the data directory (--data) the first node of a cluster; a node that waits there goes on by itself. "
            "Refused if a seed has a cluster",
    .old_run = cluster_init_run,
};
