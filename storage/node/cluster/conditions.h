/* The health of the cluster's members, as this node sees them: who answers, whose disk is full, whose clock is off.
 * Each node asks its neighbours once a second, and hears from them of the others (../gossip/README.md).
 *
 * The cluster's time is the middle one of the members' clocks, when more than half of those that answer, and at least
 * two, agree on it within CONDITION_CLOCK_MS. Two clocks that differ do not say which one is off, so neither counts as
 * off.
 *
 * A node whose disk is full or whose clock is off is *ailing*: it can store nothing, or its writes are refused and its
 * dates wrong. Nodes that are well lead its shards then, if there are any (placement.h). It may lead again after it has
 * been well for ten seconds. */
#pragma once

#include "storage/node/gossip/gossip.h"
#include "storage/node/local/node_common.h"

struct conditions;
struct maps;
struct peers;

MUST_CHECK enum err conditions_new(const struct node_common *n, struct maps *maps, struct peers *peers,
                                   struct conditions **out);
void conditions_free(struct conditions *c);
/* Logs what has changed about this node, and who is down. The cluster's thread, after maps_tick. */
void conditions_tick(struct conditions *c);
/* Copies up to max members, this node included; returns how many. Any thread. */
size_t conditions_list(struct conditions *c, struct condition *out, size_t max);
/* This machine's clock, put right when it is off: what other nodes take for now. Any thread. */
uint64_t conditions_wall_ms(struct conditions *c);
/* Whether this node must propose nothing, since its clock may be far ahead (clock_watch.h). Any thread; no lock. */
bool conditions_doubts_clock(const struct conditions *c);
/* Appends a line for each thing that an operator should see to. Any thread. */
void conditions_notes(struct conditions *c, struct buf *out);
/* Whether the node can be reached: by the link with it, or as other nodes say while no link is needed. Any thread. */
bool conditions_reaches(struct conditions *c, struct node_id node);
/* Any thread; all false for a node that is not known. */
struct condition conditions_get(struct conditions *c, struct node_id node);
