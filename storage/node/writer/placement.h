/* This module decides which nodes should be in a shard's Raft group, and which of them should lead it
 * (deploy/docs/CLUSTER.md, Placement). Each leader runs it for its own groups. The input is the group's status and
 * the node table, and the output is the group's next step.
 *
 * Guarantees: A step adds, removes, promotes or demotes one server, or transfers leadership. A new server joins as a
 * non-voting standby, and becomes a voter only after it has caught up. A voter on a live node is removed only after
 * the group has all its intended voters.
 *
 * Threads: The functions do no I/O, keep no state and take no locks.
 *
 * Failures: No function can fail. No step is proposed while another configuration change is in progress, or while
 * the node table is empty. A server that is newer than this node's table is left alone. */
#pragma once

#include "replication/volume.h"
#include "storage/node/cluster/node_table.h"

#define PLACEMENT_VOTERS_MAX DIR_REPLICAS_MAX
/* A non-voting replica, or a replica that is to become the leader, counts as caught up if it lacks at most this many
 * log entries, because those entries are probably in transit. */
#define PLACEMENT_BEHIND_MAX 256

struct placement_node {
    struct node_id id;
    /* True if the node has been reachable for long enough to rely on it. Always true for the local node. */
    bool up;
    /* True if the node has been up for so long that leadership may move to it merely for balance. */
    bool steady;
    bool draining; /* True if the operator wants all replicas moved off the node. */
    /* True if the node has been down for so long that other nodes, if there are any, take over its replicas. */
    bool away;
    /* Hash of the node's zone, or 0 if it is unknown. A Raft group's replicas are spread over as many zones as
     * possible. */
    uint64_t zone;
    /* True if the node's disk is full or its clock is wrong. Healthy nodes are then preferred as leaders. */
    bool ailing;
    /* Hash of the node's host, or 0 if it is unknown. A Raft group's replicas are spread over zones first, and then
     * over as many hosts as possible. */
    uint64_t host;
};

/* Converts a row of the node table to a placement_node. The health fields (up, steady and ailing) are left false. */
struct placement_node placement_node_of(const struct node_table_row *row);

enum placement_act { PLACEMENT_NOTHING, PLACEMENT_CHANGE, PLACEMENT_TRANSFER };

struct placement_step {
    enum placement_act act;
    /* For PLACEMENT_CHANGE, the group's new configuration. */
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    size_t n_servers;
    struct node_id to; /* For PLACEMENT_TRANSFER, the new leader. 0 means any voter. */
    size_t voters;     /* Number of voters that the group has before this step. */
    /* True if the Raft group is placed as the node table specifies, and all its servers have caught up. */
    bool settled;
};

/* This node's copy of the cluster's node and shard tables, which may be out of date. */
struct placement_table {
    /* The nodes that have joined and have not been removed, in ascending order of id. */
    const struct placement_node *nodes;
    size_t n; /* Number of elements in `nodes`. If it is 0, the table is unknown and no group is changed. */
    /* The highest node id in the table. A node with a higher id is newer than the table, and must not be treated as
     * removed. */
    struct node_id highest;
    size_t replicas; /* Number of replicas of a shard that is not pinned to specific nodes: 1, 3 or 5. */
    /* The nodes to which operators have pinned each shard, indexed by shard. NULL means that no shard is pinned. */
    const struct node_table_pin *pins;
    /* The planner's placement of each shard, indexed by shard. NULL if the cluster's feature level is below
     * LEVEL_PLANS. */
    const struct node_table_plan *plans;
    /* The nodes planned to hold non-voting replicas of the directory shard. Used only if `plans` is not NULL. */
    const struct node_table_standbys *standbys;
};

/* Returns the node with this id, or NULL if it is not among t->nodes. */
const struct placement_node *placement_node_find(const struct placement_table *t, struct node_id id);
/* Returns a score for how likely two nodes are to fail together. It is 0 if they share neither zone nor host, and a
 * shared zone weighs more than a shared host. */
size_t placement_overlap(const struct placement_node *a, const struct placement_node *b);
/* Returns the nodes to which the shard is pinned. The result is all zeros if the shard is not pinned. */
const struct node_table_pin *placement_pin_of(const struct placement_table *t, struct shard_id shard);
/* Returns the number of replicas that a shard should have, given `pin`, the nodes to which an operator has pinned
 * it. The result is limited by the number of nodes that are not draining. */
size_t placement_target(const struct placement_table *t, const struct node_table_pin *pin);
/* Returns whether st->servers[server] has caught up with the leader's log. `st` must be the status of a group that
 * this node leads. */
bool placement_caught_up(const struct volume_status *st, size_t server);

/* The nodes that should hold a shard's replicas. They depend only on the cluster's node and shard tables, so all
 * leaders agree on them. If an operator has pinned the shard to certain nodes, those nodes are used, as far as they
 * can hold it. The remaining nodes come from the planner's placement of the shard, which may name too few nodes or
 * none.
 *
 * In a cluster that does not use the planner, the remaining nodes are chosen by a hash of the shard number, from as
 * many zones and then hosts as possible. Nodes are added until the shard has placement_table.replicas of them, or as
 * many as it is pinned to. Nodes that have been down for a long time come last in `nodes`. */
struct placement_wanted {
    struct node_id nodes[PLACEMENT_VOTERS_MAX];
    size_t n;
    size_t voters; /* Number of voters that the shard should have. It is odd, or 0. */
    size_t here;   /* Number of leading elements of `nodes` that are not away (down for a long time). */
};
void placement_wanted(const struct placement_table *t, struct shard_id shard, struct placement_wanted *out);
/* Returns whether the node `id` should hold a replica of the shard, or is certain to be assigned one by the planner
 * because there are no other nodes. Sets *out_voters to the number of voters that the shard will have once it is
 * placed. */
bool placement_expects(const struct placement_table *t, struct shard_id shard, struct node_id id, size_t *out_voters);
/* Returns whether the node `id` should hold a replica of the directory shard, voting or not. */
bool placement_has_directory(const struct placement_table *t, struct node_id id);

/* Stores in *out the next membership change or leadership transfer, if any, that the shard's Raft group needs to
 * reach its intended placement. `st` is the Raft status of the shard's leader, which is the node `self`. */
void placement_decide(const struct volume_status *st, struct node_id self, struct shard_id shard,
                      const struct placement_table *t, struct placement_step *out);
/* Returns the voter that should take over when the leader `self` stops, or 0 if no other voter is up. */
struct node_id placement_successor(const struct volume_status *st, struct node_id self, struct shard_id shard,
                                   const struct placement_table *t);
/* Returns whether two of the group's replicas are on the same host. The directory shard's non-voting replicas are
 * ignored. */
bool placement_shares_host(const struct volume_status *st, struct shard_id shard, const struct placement_table *t);
