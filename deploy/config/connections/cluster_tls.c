#include "deploy/config/connections/cluster_tls.h"

#include "deploy/config/config_load.h"

static bool is_set(const char *value)
{
    return value[0] != '\0';
}

static enum err incomplete(struct buf *why, const char *set, const char *missing)
{
    enum err e = buf_printf(why, "%s is set and %s is not; set both or neither", set, missing);
    (void)e; /* the error is enough */
    return ERR_INVAL;
}

static const char *const ca_keys[RPC_CALLER_CAS] = {
    [RPC_CALLER_NODE] = "cluster.node_ca",         [RPC_CALLER_FRONTEND] = "cluster.frontend_ca",
    [RPC_CALLER_OPERATOR] = "cluster.operator_ca", [RPC_CALLER_API] = "cluster.api_ca",
    [RPC_CALLER_RELAY] = "cluster.relay_ca",       [RPC_CALLER_MX] = "cluster.mx_ca"};

const char *cluster_tls_ca_key(enum rpc_caller caller)
{
    return ca_keys[caller];
}

const char *cluster_tls_ca_path(const struct config *c, enum rpc_caller caller)
{
    return config_text(c, config_key_find(ca_keys[caller]));
}

enum err cluster_tls_keys_check(const struct config *c, struct buf *why)
{
    const bool certificate = is_set(c->cluster_certificate);
    if (certificate && !(is_set(c->cluster_key) && is_set(c->cluster_node_ca))) {
        return incomplete(why, "cluster.certificate", is_set(c->cluster_key) ? "cluster.node_ca" : "cluster.key");
    }
    if (!certificate && is_set(c->cluster_key)) {
        return incomplete(why, "cluster.key", "cluster.certificate");
    }
    for (enum rpc_caller caller = RPC_CALLER_NODE; caller < RPC_CALLER_CAS; caller++) {
        if (!certificate && is_set(cluster_tls_ca_path(c, caller))) {
            return incomplete(why, ca_keys[caller], "cluster.certificate");
        }
    }
    return OK;
}

struct ca_files {
    const char *paths[RPC_CALLER_CAS];
    enum rpc_caller callers[RPC_CALLER_CAS];
};

/* The result points into c and cas. */
static struct rpc_tls_config side_config(const struct config *c, enum cluster_side side, struct ca_files *cas)
{
    size_t n = 1;
    *cas = (struct ca_files){{c->cluster_node_ca}, {RPC_CALLER_NODE}};
    for (enum rpc_caller caller = RPC_CALLER_FRONTEND; caller < RPC_CALLER_CAS; caller++) {
        if (side == CLUSTER_SIDE_RPC && is_set(cluster_tls_ca_path(c, caller))) {
            cas->callers[n] = caller;
            cas->paths[n++] = cluster_tls_ca_path(c, caller);
        }
    }
    return (struct rpc_tls_config){.certificate = c->cluster_certificate,
                                   .key = c->cluster_key,
                                   .cas = cas->paths,
                                   .n_cas = n,
                                   .callers = cas->callers,
                                   .node = side != CLUSTER_SIDE_FRONTEND,
                                   .grace_ms = c->cluster_ca_grace_ms};
}

enum err cluster_tls_open(const struct config *c, enum cluster_side side, struct rpc_tls **out, struct buf *why)
{
    struct ca_files cas;
    enum err e = cluster_tls_keys_check(c, why);
    if (e != OK || !is_set(c->cluster_certificate)) {
        *out = NULL;
        return e;
    }
    const struct rpc_tls_config cfg = side_config(c, side, &cas);
    return rpc_tls_open(&cfg, out, why);
}

enum err cluster_tls_reload(const struct config *c, enum cluster_side side, struct rpc_tls *tls, struct buf *why)
{
    struct ca_files cas;
    const struct rpc_tls_config cfg = side_config(c, side, &cas);
    return rpc_tls_reload(tls, &cfg, why);
}
