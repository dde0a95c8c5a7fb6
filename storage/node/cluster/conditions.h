/* How the members of the cluster do, as this node sees them: who answers, whose disk is full, whose clock is off. Each
 * node asks every other one once a second (leaders.c) and judges by itself.
 *
 * The cluster's time is the middle one of the members' clocks, when more than half of those that answer, and at least
 * two, agree on it within CONDITION_CLOCK_MS. Two clocks that differ do not say which one is off, so neither counts as
 * off.
 *
 * A node whose disk is full or whose clock is off is *ailing*: it can store nothing, or its writes are refused and its
 * dates wrong. Nodes that are well lead its shards then, if there are any (placement.h). It may lead again after it has
 * been well for ten seconds. */
#ifndef STORAGE_NODE_CLUSTER_CONDITIONS_H
#define STORAGE_NODE_CLUSTER_CONDITIONS_H

#include "proto/schema/read.pb-c.h"
#include "storage/node/node_common.h"

#ifdef __cplusplus
extern "C" {
#endif

#define CONDITION_CLOCK_MS 5000

struct conditions;
struct node_table;
struct peers;

struct condition {
    struct node_id node;
    bool down;      /* its link is cut, or it has not answered for seconds */
    bool misses_us; /* it says that this node is down */
    bool full;
    bool clock_off;
    bool ailing;
    int64_t clock_ms; /* ahead of the cluster's time; 0: not known */
};

/* ahead_ms has by how much each of n clocks is ahead of one of them, and gets sorted. *out_ms is the middle one, if
 * most clocks agree with it. False: they do not. */
bool conditions_time(int64_t *ahead_ms, size_t n, int64_t *out_ms);

MUST_CHECK enum err conditions_new(const struct node_common *n, struct node_table *table, struct peers *peers,
                                   struct conditions **out);
void conditions_free(struct conditions *c);
/* A member answered: its map, and how long that took. Any thread. */
void conditions_heard(struct conditions *c, const Pb__ReadMapResult *map, uint64_t took_ms);
/* Judges anew; logs what has changed about this node, and who is down. The chores thread, once a second. */
void conditions_tick(struct conditions *c);
/* Copies up to max members, this node included; returns how many. Any thread. */
size_t conditions_list(struct conditions *c, struct condition *out, size_t max);
/* This machine's clock, put right when it is off: what other nodes take for now. Any thread. */
uint64_t conditions_wall_ms(struct conditions *c);
/* Appends a line for each thing that an operator should see to. Any thread. */
void conditions_notes(struct conditions *c, struct buf *out);
/* Whether the node can be reached: by the link with it, or as other nodes say while no link is needed. Any thread. */
bool conditions_reaches(struct conditions *c, struct node_id node);
/* Any thread; all false for a node that is not known. */
struct condition conditions_get(struct conditions *c, struct node_id node);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_CLUSTER_CONDITIONS_H */
