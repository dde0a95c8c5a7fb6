/* This module reports the health of the cluster's members as this node sees it: which nodes answer, which have a
 * full disk, and which have a wrong clock. Each node polls a few neighbours once per second, and learns about the
 * other nodes from them (../gossip/README.md).
 *
 * A node whose disk is full or whose clock is wrong is called ailing, because it either cannot store mail or would
 * refuse writes and record wrong dates. Healthy nodes then take over the leadership of its shards where possible
 * (placement.h). It may lead again after it has been healthy for ten seconds.
 *
 * Guarantees: The cluster's time is the median of the members' clocks, provided that more than half of the known
 * clocks, and at least two, agree with it within CONDITION_CLOCK_MS. If there are only two clocks and they differ,
 * neither counts as wrong.
 *
 * Threads: Only the cluster thread may call conditions_tick. Any thread may call the query functions, most of which
 * briefly take the gossip lock.
 *
 * Failures: The queries cannot fail, but their results can be several seconds old. */
#pragma once

#include "storage/node/gossip/gossip.h"
#include "storage/node/local/node_common.h"

struct conditions;
struct maps;
struct peers;

MUST_CHECK enum err conditions_new(const struct node_common *n, struct maps *maps, struct peers *peers,
                                   struct conditions **out);
void conditions_free(struct conditions *c);
/* Logs changes in this node's health and in the set of nodes that are down, checks this node's wall clock
 * (clock_watch.h), and updates the metrics. The cluster thread calls it after maps_tick. */
void conditions_tick(struct conditions *c);
/* Copies the health of up to `max` members, including this node, into `out`, and returns the number copied. Any
 * thread may call it. */
size_t conditions_list(struct conditions *c, struct condition *out, size_t max);
/* Returns the cluster's current wall-clock time. That is this machine's wall clock, corrected by its offset from the
 * other nodes' clocks if it is known to be wrong. Any thread may call it. */
uint64_t conditions_wall_ms(struct conditions *c);
/* Returns whether this node must not propose entries because its clock may be far ahead (clock_watch.h). Any thread
 * may call it, and it takes no lock. */
bool conditions_doubts_clock(const struct conditions *c);
/* Appends to `out` one line for each member that is down, and a line if this node's disk is full or its clock is
 * wrong. Any thread may call it. */
void conditions_notes(struct conditions *c, struct buf *out);
/* Returns whether `node` is reachable. The answer comes from the direct link to that node, or from gossip if the
 * cluster is so large that not all nodes are linked. Any thread may call it. */
bool conditions_reaches(struct conditions *c, struct node_id node);
/* Returns the health of `node`. All flags are false for an unknown node. Any thread may call it. */
struct condition conditions_get(struct conditions *c, struct node_id node);
