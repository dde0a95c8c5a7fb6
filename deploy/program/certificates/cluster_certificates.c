#include "deploy/program/certificates/cluster_certificates.h"

#include "deploy/program/certificates/certificate_watch.h"

static void files_change_token(const struct config *c, struct file_change_token *s)
{
    file_change_token_add(s, c->cluster_certificate);
    file_change_token_add(s, c->cluster_key);
    for (enum rpc_caller caller = RPC_CALLER_NODE; caller < RPC_CALLER_CAS; caller++) {
        file_change_token_add(s, cluster_tls_ca_path(c, caller));
    }
}

static enum err side_read(const struct config *c, enum cluster_side side, struct rpc_tls **tls, struct buf *why)
{
    if (*tls == NULL) {
        return cluster_tls_open(c, side, tls, why);
    }
    return cluster_tls_reload(c, side, *tls, why);
}

/* The peers' side is first, since only that one notices a certificate of the frontends' CA in a node's place. */
static enum err cluster_certificates_files_read(void *user, const struct config *c, struct buf *why)
{
    struct cluster_certificates *all = user;
    if (!all->node) {
        return side_read(c, CLUSTER_SIDE_FRONTEND, &all->to_nodes, why);
    }
    TRY(side_read(c, CLUSTER_SIDE_PEER, &all->to_nodes, why));
    return side_read(c, CLUSTER_SIDE_RPC, &all->to_callers, why);
}

static void cluster_certificates_expiry_review(void *user, struct expiry_warnings *warnings)
{
    const struct cluster_certificates *all = user;
    expiry_review_cluster(all->node ? all->to_callers : all->to_nodes, warnings);
}

enum err cluster_certificates_open(struct cluster_certificates *all, const struct config *c, bool node, struct buf *why)
{
    static const struct certificate_source source = {"cluster.*", files_change_token, cluster_certificates_files_read,
                                                     cluster_certificates_expiry_review};
    all->node = node;
    if (c->cluster_certificate[0] == '\0') {
        return cluster_certificates_files_read(all, c, why); /* refuses the other keys without it */
    }
    return certificate_watch_start(&source, all, c, &all->watch, why);
}

void cluster_certificates_close(struct cluster_certificates *all)
{
    certificate_watch_stop(all->watch);
    rpc_tls_close(all->to_callers);
    rpc_tls_close(all->to_nodes);
}
