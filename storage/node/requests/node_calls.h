/* This module forwards requests that are addressed to a specific node rather than to a shard, because `ctl` may be
 * able to reach only one node. These requests concern a node's full-text index, damage, replicas, health, history or
 * relays, or the logs that a backup pins and reads.
 *
 * Guarantees: A well-formed request that names another node is never executed on this node.
 *
 * Threads: The reader threads call this module. It does not wait for the other node.
 *
 * Failures: If the request cannot be forwarded, it is answered with ERR_UNAVAILABLE. A malformed request is left for
 * its method to refuse. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"

/* Forwards the request if it is addressed to another node. Returns true if the request was forwarded or was answered
 * with ERR_UNAVAILABLE, and false if the caller must handle it locally. */
bool node_calls_pass_on(const struct cluster *c, struct rpc_request *r);
