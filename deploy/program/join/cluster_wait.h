/* How a data directory gets its identity when cluster.start = wait (deploy/docs/CLUSTER.md, Nodes): an operator makes
 * it the first node of a cluster, or it finds its peer address in the node table of a seed and claims the row.
 * join/join.h does without the operator. */
#pragma once

#include "deploy/config/config.h"

struct node_identity;
struct rpc_tls;

/* Whether the data directory belongs to no cluster yet (no node.id). */
bool cluster_is_new(const struct config *c);
/* True when the configuration says wait and the data directory is new. */
bool cluster_must_wait(const struct config *c);

/* Gives the data directory the identity that its claim has got, and logs that. */
MUST_CHECK enum err cluster_adopt(const struct config *c, const struct node_identity *id, struct buf *why);

/* Returns when node.id is there. ERR_SHUTDOWN: SIGTERM or SIGINT came. They must be blocked (signals_block), and are
 * seen within a second. Other errors: the configuration or the directory cannot be used; why has the reason. tls: for
 * the links to the seeds, may be NULL. Blocks; logs what it waits for, and each new reason why the cluster refuses
 * it. */
MUST_CHECK enum err cluster_wait(const struct config *c, const struct rpc_tls *tls, struct buf *why);
