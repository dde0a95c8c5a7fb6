/* This module holds the rules that decide whether a node does its part in one shard, so that another node may be
 * stopped (deploy/docs/CLUSTER.md, Readiness). The input is the leader's report on the Raft group, and what the node
 * knows itself.
 *
 * Guarantees: The results depend only on the arguments. The functions do no I/O and allocate nothing.
 *
 * Threads: The functions take no locks and never block. The caller owns all state.
 *
 * Failures: No function can fail. An enum ready_fault describes the shard, and is not an error of the call. */
#pragma once

#include "storage/method/node_info.h"

enum ready_fault {
    READY_FINE,
    READY_NO_LEADER,
    READY_NO_ANSWER,   /* The shard's leader does not answer. */
    READY_NO_REPLICA,  /* This node is not a member of the shard's Raft group. */
    READY_NOT_REACHED, /* The leader cannot reach this node, or this node does not hear the leader. */
    READY_BEHIND,      /* This node's replica is behind or is being copied. */
    READY_NO_VOTE,     /* This node is a non-voting standby, and the group has too few voters. */
    READY_NO_LINK,     /* This node has no link to another voter that the leader can reach. */
    READY_FAULTS
};

/* Tracks whether one replica has caught up, across successive status reports from its leader. The number of missing
 * entries is a poor measure for that: a busy replica is always a few entries behind, while a replica that lacks only
 * a few entries may need a full copy that takes hours. So a replica counts as caught up if it has every entry that
 * the leader had a few seconds ago. */
struct ready_progress {
    uint64_t goal;    /* The leader's last log index at the time goal_ms. */
    uint64_t goal_ms; /* When `goal` was recorded. 0 means that there is no goal yet. */
    bool caught_up;
};
/* Updates p->caught_up for the replica on the node `self`, from the leader's latest report `group`. */
void ready_progress_update(struct ready_progress *p, const struct node_group_info *group, struct node_id self,
                           uint64_t now_ms);

struct ready_shard {
    const struct node_group_info *group; /* The shard's Raft group, as its leader reports it. */
    struct node_id self;
    /* True if the shard is the directory shard and this node should hold a replica of it, voting or not. */
    bool directory;
    bool wanted;          /* True if placement assigns the shard to this node. */
    size_t wanted_voters; /* Number of voters that placement wants the shard to have. */
    bool hears_leader;    /* True if this node's replica knows a current leader. */
    bool caught_up;
    bool was_ready; /* True if the node has been ready at any time since it started. */
    /* Element i is true if group->servers[i] is a voter that can reach this node and that this node can reach. */
    bool linked[NODE_GROUP_SERVERS_MAX];
};

/* Returns the reason why this node is not a fully working member of the shard's Raft group, or READY_FINE if it is
 * one. For READY_NO_LINK, sets *out_other to the voter that cannot be reached. */
enum ready_fault ready_evaluate(const struct ready_shard *s, struct node_id *out_other);
/* Returns whether some voter of the group is down and the group would lose its majority if the node `self` stopped
 * too. */
bool ready_is_needed(const struct node_group_info *group, struct node_id self);
