/* Some requests name the node that they are for, since ctl may reach only one node: those about a node's full-text
 * index, its damage and its relays, and a backup's pin on its logs. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"

/* True: it is such a request for another node, and has been passed on or answered with ERR_UNAVAILABLE. */
bool node_calls_pass_on(const struct cluster *c, struct rpc_request *r);
