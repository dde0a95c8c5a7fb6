/* This module sends calls and forwards incoming requests to another node, usually the leader of a shard.
 *
 * Guarantees: A request is forwarded only if its `forward` flag is set. The flag is cleared on the way, so a request
 * is forwarded at most once. It keeps its request id and its deadline.
 *
 * Threads: Any thread may call these functions. They do not wait for the reply.
 *
 * Failures: Nothing is retried here. A failure of a forwarded call becomes the request's reply. After a timeout, a
 * forwarded write may still have been applied, so the client must retry with the same request id. */
#pragma once

#include "proto/rpc/client.h"
#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"

/* Sends `call` to the node that is believed to lead `shard`. Returns ERR_NOT_LEADER if no leader is known or this
 * node is the leader. Other errors are those of node_rpc_send_to. */
MUST_CHECK enum err forward_call(const struct cluster *c, struct shard_id shard, struct rpc_call *call);

/* Forwards the request to the node `to`, if the request's `forward` flag is set. Returns true if it was sent, in
 * which case that node's answer becomes the reply. If it returns false, the caller must still reply. */
bool forward_request(const struct cluster *c, struct rpc_request *r, struct node_id to);

/* Handles a request that this node cannot serve. If the request's `forward` flag is set, forwards it to the shard's
 * leader, whose answer becomes the reply. If the flag is not set or forwarding fails, replies with ERR_NOT_LEADER,
 * and includes the leader's id in the reply if it is known. */
void forward_or_refuse(const struct cluster *c, struct rpc_request *r);
