/* This module decides whether the node is ready, which means that it does its part in all its shards, so that
 * another node may be stopped (deploy/docs/CLUSTER.md, Readiness). A thread asks the leaders of this node's shards
 * about their Raft groups, using a method that older programs also support, and evaluates the answers with
 * ready_rules.h.
 *
 * Guarantees: The node becomes ready after 2 s without a fault. It stays ready until a shard has had no leader for 5
 * s, or another fault for 10 s. It becomes unready at once if it was removed from the cluster, or if so many nodes
 * are gone that a shard needs it for a majority. The only node of a cluster is ready whenever every shard has a
 * leader.
 *
 * Threads: The pb-readiness thread checks once per second, and blocks on RPC calls. Other threads read the stored
 * result under a mutex.
 *
 * Failures: A leader that does not answer within 1 s counts as a fault of its shards, and is asked again in the next
 * round. */
#pragma once

#include "storage/node/requests/facts.h"

struct readiness;

/* Starts the readiness thread. `own` is copied. Returns ERR_NOMEM if memory or the thread cannot be allocated. */
MUST_CHECK enum err readiness_open(const struct facts *own, struct readiness **out);
/* Stops the readiness thread, waiting for any RPC call in progress, and frees `r`, which may be NULL. */
void readiness_close(struct readiness *r);

/* --- Any thread may call the following functions. --- */

/* Returns whether every shard has a leader: either this node, or another node that this node knows of. */
bool readiness_has_leaders(const struct cluster *c);
/* Records whether any cluster member no longer has a Kubernetes pod. A pod disruption budget does not count such a
 * member as missing, and so might allow this node to be stopped too. To prevent that, this node then reports itself
 * as not ready if a shard needs it for a majority. */
void readiness_set_scaled_away(struct readiness *r, bool any);
/* Returns whether the node is ready. If it is not, appends one line for each reason to `why`. */
bool readiness_is_ready(struct readiness *r, struct buf *why);
