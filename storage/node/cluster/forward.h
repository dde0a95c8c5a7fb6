/* Calls to the leader of a shard, wherever it is. Any thread. */
#pragma once

#include "proto/rpc/client.h"
#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"

/* Sends to whoever leads the shard as far as this node knows. ERR_NOT_LEADER: nobody, or this node; otherwise as
 * rpc_client_send. */
MUST_CHECK enum err forward_call(const struct cluster *c, struct shard_id shard, struct rpc_call *call);

/* Passes a request on to another node, if it asks to be forwarded. True: that node's answer will be its reply. */
bool forward_request(const struct cluster *c, struct rpc_request *r, struct node_id to);

/* Takes a request that this node cannot serve. If it asks to be forwarded, the leader's answer becomes its reply. Else
 * it is refused with ERR_NOT_LEADER, and with the leader as hint if that is known. */
void forward_or_refuse(const struct cluster *c, struct rpc_request *r);
