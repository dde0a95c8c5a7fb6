/* The mutual TLS of a cluster's connections (deploy/docs/CLUSTER.md, "Links") from the keys cluster.certificate, key,
 * and *_ca. */
#pragma once

#include "deploy/config/config.h"
#include "proto/base/buf.h"
#include "proto/rpc/tls/tls.h"

enum cluster_side {
    CLUSTER_SIDE_RPC,      /* a storage node to whoever calls: nodes, frontends, operators */
    CLUSTER_SIDE_PEER,     /* storage nodes among themselves */
    CLUSTER_SIDE_FRONTEND, /* a frontend, or ctl, to storage nodes */
};

/* The key that names the CAs of a kind of caller below RPC_CALLER_CAS, and its value. */
const char *cluster_tls_ca_key(enum rpc_caller caller);
const char *cluster_tls_ca_path(const struct config *c, enum rpc_caller caller);

/* If some keys of TLS are set, the others must be too: such a configuration must not run in plain text. ERR_INVAL. */
MUST_CHECK enum err cluster_tls_keys_check(const struct config *c, struct buf *why);
/* NULL when no certificate is configured: plain tcp. The caller's, by rpc_tls_close. ERR_INVAL: some of the keys are
 * set, and others that belong to them are not; and the errors of rpc_tls_open. */
MUST_CHECK enum err cluster_tls_open(const struct config *c, enum cluster_side side, struct rpc_tls **out,
                                     struct buf *why);
/* As rpc_tls_reload. */
MUST_CHECK enum err cluster_tls_reload(const struct config *c, enum cluster_side side, struct rpc_tls *tls,
                                       struct buf *why);
