/* A running role's TLS between processes (cluster_tls.h), kept current while its files change. */
#pragma once

#include "deploy/config/connections/cluster_tls.h"

struct certificate_watch;

/* All are NULL when no certificate is configured. */
struct cluster_certificates {
    struct rpc_tls *to_nodes;   /* trusts storage nodes only */
    struct rpc_tls *to_callers; /* of a storage node: trusts frontends and operators, too */
    struct certificate_watch *watch;
    bool node;
};

/* node: this process is a storage node. The caller has zeroed the struct, keeps it in place, and closes it in any case.
 * Errors as cluster_tls_open. */
MUST_CHECK enum err cluster_certificates_open(struct cluster_certificates *all, const struct config *c, bool node,
                                              struct buf *why);
void cluster_certificates_close(struct cluster_certificates *all);
