/* This module runs at the leader of the directory shard, and marks a node as away in the node table once it has been
 * unreachable for cluster.replace_after. Placement then moves that node's replicas to other nodes.
 *
 * Guarantees: A node is marked only after this leader has found it unreachable for the whole time. The mark is
 * removed after the node has been reachable for 10 s.
 *
 * Threads: Only the maintenance thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed proposal is retried at the next tick. The timers are kept in memory, so a new leader of the
 * directory shard starts them again from zero. */
#pragma once

#include "storage/node/jobs/worker.h"

struct dead_nodes;

/* Creates the tracker of unreachable nodes. A node that is unreachable for replace_after_ms is marked as away, so
 * that other nodes take over its replicas. If replace_after_ms is 0, no node is ever marked. */
MUST_CHECK enum err dead_nodes_new(uint64_t replace_after_ms, struct dead_nodes **out);
void dead_nodes_free(struct dead_nodes *d);
/* Marks each node that has been unreachable for replace_after_ms as away, so that other nodes take over its
 * replicas. Clears the mark once the node has been reachable for 10 s. Does nothing unless this node leads the
 * directory shard. The maintenance thread calls it once per second. */
void dead_nodes_tick(struct dead_nodes *d, const struct worker *by);
