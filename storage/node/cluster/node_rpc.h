/* This module makes RPC calls from this node to other nodes: forwarded requests, proposals for shards that another
 * node leads, and gossip. The client for a node connects on first use, and all clients share the threads of one
 * dialer (proto/rpc/transport/dialer.h). While the replication link reaches a node by its IP address instead of its
 * name (proto/rpc/transport/address.h), a second client connects to that address too.
 *
 * Guarantees: If node_rpc_send_to returns OK, the call's `done` callback is called once. If it returns an error, the
 * callback is not called.
 *
 * Threads: Only the cluster thread changes the addresses. Any thread may send, under a read-write lock.
 * node_rpc_call blocks until the call ends.
 *
 * Failures: Calls are not retried, and are not queued while a node is unreachable. After ERR_TIMEOUT, the other node
 * may still execute the request. */
#pragma once

#include "proto/rpc/client.h"
#include "storage/node/local/node_common.h"

struct node_config;
struct node_rpc;
struct node_table;
struct peers;

MUST_CHECK enum err node_rpc_open(const struct node_common *n, struct node_table *table, struct peers *peers,
                                  const struct node_config *cfg, struct node_rpc **out);
/* Fails all outstanding calls with ERR_CLOSED, and frees `o`, which may be NULL. */
void node_rpc_close(struct node_rpc *o);

/* --- Only the cluster thread may call the following functions. --- */

/* Updates the addresses of the RPC clients from the node table. An outstanding call fails if its target node was
 * removed or has a new address. */
void node_rpc_follow_table(struct node_rpc *o);
/* Sets the RPC address of the node `id` to `url`, which that node has reported itself. The address is used until the
 * node table changes. */
void node_rpc_learn(struct node_rpc *o, struct node_id id, const char *url);
/* Makes the next call to node_rpc_follow_table reconnect to the node `to` by its host name. Call it when a different
 * node has answered a call that was meant for `to`, which means that the host name now resolves to another IP
 * address. */
void node_rpc_dial_again(struct node_rpc *o, struct node_id to);

/* --- Any thread may call the following functions. --- */

/* Returns whether the node `to` is reachable only by its IP address, and not by its host name. */
bool node_rpc_name_fails(struct node_rpc *o, struct node_id to);

/* Sends `call` to the node `to` without waiting for the reply. Returns ERR_UNAVAILABLE if the node's address is
 * unknown or there is no connection to it. Other errors are those of rpc_client_send. */
MUST_CHECK enum err node_rpc_send_to(struct node_rpc *o, struct node_id to, struct rpc_call *call);

/* Sends `call` to the node `to`, and blocks until the call ends. Returns the error of node_rpc_send_to, or else
 * node_rpc_result(call). Overwrites call->done and call->user. */
MUST_CHECK enum err node_rpc_call(struct node_rpc *o, struct node_id to, struct rpc_call *call);

/* Returns the outcome of a completed call: its transport error if there was one, and otherwise the status in the
 * other node's reply. */
static inline MUST_CHECK enum err node_rpc_result(const struct rpc_call *call)
{
    return ERR_RECEIVED(call->status != OK ? call->status : call->reply.head.status);
}
