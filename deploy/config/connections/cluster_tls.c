#include "deploy/config/connections/cluster_tls.h"

#define CAS_MAX 4

static bool is_set(const char *value)
{
    return value[0] != '\0';
}

static enum err incomplete(struct buf *why, const char *set, const char *missing)
{
    enum err e = buf_printf(why, "%s is set and %s is not", set, missing);
    (void)e; /* the error is enough */
    return ERR_INVAL;
}

enum err cluster_tls_keys_check(const struct config *c, struct buf *why)
{
    const struct {
        const char *key, *value;
        bool optional;
    } rest[] = {{"cluster.key", c->cluster_key, false},
                {"cluster.node_ca", c->cluster_node_ca, false},
                {"cluster.frontend_ca", c->cluster_frontend_ca, true},
                {"cluster.operator_ca", c->cluster_operator_ca, true},
                {"cluster.api_ca", c->cluster_api_ca, true}};
    bool certificate = is_set(c->cluster_certificate);
    for (size_t i = 0; i < sizeof(rest) / sizeof(rest[0]); i++) {
        if (!certificate && is_set(rest[i].value)) {
            return incomplete(why, rest[i].key, "cluster.certificate");
        }
        if (certificate && !is_set(rest[i].value) && !rest[i].optional) {
            return incomplete(why, "cluster.certificate", rest[i].key);
        }
    }
    return OK;
}

struct ca_files {
    const char *paths[CAS_MAX];
    enum rpc_caller callers[CAS_MAX];
};

/* The result points into c and cas. */
static struct rpc_tls_config side_config(const struct config *c, enum cluster_side side, struct ca_files *cas)
{
    size_t n = 1;
    *cas = (struct ca_files){{c->cluster_node_ca}, {RPC_CALLER_NODE}};
    if (side == CLUSTER_SIDE_RPC && is_set(c->cluster_frontend_ca)) {
        cas->callers[n] = RPC_CALLER_FRONTEND;
        cas->paths[n++] = c->cluster_frontend_ca;
    }
    if (side == CLUSTER_SIDE_RPC && is_set(c->cluster_operator_ca)) {
        cas->callers[n] = RPC_CALLER_OPERATOR;
        cas->paths[n++] = c->cluster_operator_ca;
    }
    if (side == CLUSTER_SIDE_RPC && is_set(c->cluster_api_ca)) {
        cas->callers[n] = RPC_CALLER_API;
        cas->paths[n++] = c->cluster_api_ca;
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
