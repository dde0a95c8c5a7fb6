/* Whether a node does its part in one shard, so that the next node may stop (deploy/docs/CLUSTER.md, Readiness). Pure:
 * what the shard's leader says and what the node knows go in, the verdict comes out. */
#pragma once

#include "storage/method/node_info.h"

enum ready_fault {
    READY_FINE,
    READY_NO_LEADER,
    READY_NO_ANSWER,   /* from the leader */
    READY_NO_REPLICA,  /* the group lacks this node */
    READY_NOT_REACHED, /* by the leader */
    READY_BEHIND,
    READY_NO_VOTE, /* it is a standby, and the group has too few voters */
    READY_NO_LINK, /* to another voter, which the leader reaches */
    READY_FAULTS
};

/* Follows one replica through the leader's answers. A busy one is always some entries behind, and a few entries may be
 * a copy of hours. So it has caught up if it has all that the leader had a few seconds ago. */
struct ready_progress {
    uint64_t goal;    /* the end of the leader's log, */
    uint64_t goal_ms; /* at this time; 0: there is no goal yet */
    bool caught_up;
};
void ready_progress_update(struct ready_progress *p, const struct node_group_info *group, struct node_id self,
                           uint64_t now_ms);

struct ready_shard {
    const struct node_group_info *group; /* as its leader reports it */
    struct node_id self;
    bool directory;       /* and this node is to hold it, with a vote or without */
    bool wanted;          /* placement puts the shard on this node */
    size_t wanted_voters; /* and gives it so many voters */
    bool hears_leader;    /* this node's replica does */
    bool caught_up;
    bool was_ready;                      /* since the node's start */
    bool linked[NODE_GROUP_SERVERS_MAX]; /* by voter: it and this node reach each other */
};

/* With READY_NO_LINK, *out_other is the other voter. */
enum ready_fault ready_evaluate(const struct ready_shard *s, struct node_id *out_other);
/* Whether the group would lose its majority if this node stopped. */
bool ready_is_needed(const struct node_group_info *group, struct node_id self);
