/* RPC from this node to other nodes: for requests that ask to be forwarded (ctl), for proposals to shards that another
 * node leads, and for maps. A node's client connects when it is used, and all share a dialer's threads
 * (proto/rpc/transport/dialer.h). While the link to a node goes to its IP address instead of its name
 * (proto/rpc/transport/address.h), a second client goes there too. */
#pragma once

#include "proto/rpc/client.h"
#include "storage/node/local/node_common.h"

struct node_config;
struct node_rpc;
struct node_table;
struct peers;

MUST_CHECK enum err node_rpc_open(const struct node_common *n, struct node_table *table, struct peers *peers,
                                  const struct node_config *cfg, struct node_rpc **out);
/* Fails what is outstanding with ERR_CLOSED. */
void node_rpc_close(struct node_rpc *o);

/* --- the cluster's thread --- */

/* Takes the addresses of the node table, and fails the calls to those that it lacks. */
void node_rpc_follow_table(struct node_rpc *o);
/* The node has said itself that it is there. That holds until the table changes. */
void node_rpc_learn(struct node_rpc *o, struct node_id id, const char *url);
/* Another node has answered in this one's place: it has the IP address that the name had. */
void node_rpc_dial_again(struct node_rpc *o, struct node_id to);

/* --- any thread --- */

/* Whether only its IP address leads to the node, and its name does not. */
bool node_rpc_name_fails(struct node_rpc *o, struct node_id to);

/* ERR_UNAVAILABLE: the table does not name the node; otherwise as rpc_client_send. */
MUST_CHECK enum err node_rpc_send_to(struct node_rpc *o, struct node_id to, struct rpc_call *call);

/* The same, and waits for the end of the call: its node_rpc_result. `done` and `user` are its own. */
MUST_CHECK enum err node_rpc_call(struct node_rpc *o, struct node_id to, struct rpc_call *call);

/* What became of a call: its own failure, or the status that the other node answered. */
static inline MUST_CHECK enum err node_rpc_result(const struct rpc_call *call)
{
    return ERR_RECEIVED(call->status != OK ? call->status : call->reply.head.status);
}
