/* Requests about the full-text index name the node that they are for, since each node has an index of its own and ctl
 * reaches only one node. */
#ifndef STORAGE_NODE_REQUESTS_INDEX_CALLS_H
#define STORAGE_NODE_REQUESTS_INDEX_CALLS_H

#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"

#ifdef __cplusplus
extern "C" {
#endif

/* True: it is such a request for another node, and has been passed on or answered with ERR_UNAVAILABLE. */
bool index_calls_pass_on(const struct cluster *c, struct rpc_request *r);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_REQUESTS_INDEX_CALLS_H */
