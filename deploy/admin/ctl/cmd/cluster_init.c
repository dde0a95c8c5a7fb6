#include <inttypes.h>

#include "deploy/admin/backup/data_owner.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/survey/no_cluster.h"
#include "deploy/config/node_keys.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/node/local/node_dir.h"

#define WHY_BYTES_MAX 4096

static const struct verb_param cluster_init_params[] = {
    {"shards", PARAM_NUMBER, PARAM_OPTION, "Number of shards in the new cluster. Overrides storage.shards.",
     .label = "N", .min = 1},
    {NULL},
};

static enum err seeds_check(const struct config *server, struct buf *why)
{
    TRY(no_cluster_check(server, why));
    if (cluster_starts_by_itself(server)) {
        return EXPLAIN(why, ERR_PERM,
                       "cluster.start is %s, so the nodes start by themselves and `cluster init` cannot be used; the "
                       "nodes' logs show what they are waiting for",
                       server->cluster_start);
    }
    return OK;
}

/* A directory that has an identity is refused later, and for that reason. */
static enum err founding_check(struct verb *v)
{
    struct node_identity id;
    struct config server;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (node_dir_read(ctl_of(v)->data_dir, &id, &why) != ERR_NOTFOUND) {
        return OK;
    }
    TRY(verb_config(v, &server));
    buf_reset(&why);
    enum err e = seeds_check(&server, &why);
    config_fini(&server);
    return verb_fail_why(v, e, &why);
}

static enum err cluster_init_run(struct verb *v)
{
    const struct ctl *c = ctl_of(v);
    const uint64_t shards = verb_given(v, "shards") ? verb_number(v, "shards") : c->default_shards;
    struct node_identity id;
    char hex[33];
    SCOPED_BUF(why, WHY_BYTES_MAX);
    TRY(founding_check(v));
    enum err e = node_dir_found(c->data_dir, (uint32_t)u64_min(shards, UINT32_MAX), &id, &why);
    data_owner_keep(c->data_dir);
    TRY(verb_fail_why(v, e, &why));
    u128_hex(&id.cluster, hex);
    verb_say(v, "cluster %s, node %" PRIu64 ", %u shards", hex, id.node.v, id.shards);
    return OK;
}

CTL_CMD(cluster_init) = {
    .name = "cluster init",
    .group = GROUP_CLUSTER,
    .help = "initialise the data directory (--data) as the first node of a new cluster; a node that is waiting with "
            "that directory then starts. Fails if a node in cluster.seeds already belongs to a cluster",
    .params = cluster_init_params,
    .run = cluster_init_run,
};
