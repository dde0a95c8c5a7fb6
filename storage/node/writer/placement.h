/* Decides which nodes should be in a group, and which of them should lead it. Each leader does so for its groups, one
 * step at a time. Pure: what is known goes in, the next step comes out (deploy/docs/CLUSTER.md, Placement). */
#pragma once

#include "replication/volume.h"
#include "storage/node/cluster/node_table.h"

#define PLACEMENT_VOTERS_MAX DIR_REPLICAS_MAX
/* A standby, or a preferred leader, that lacks no more entries than this has caught up: the rest is on its way. */
#define PLACEMENT_BEHIND_MAX 256

struct placement_node {
    struct node_id id;
    bool up;       /* it has been linked for long enough to rely on it; true for the node itself */
    bool steady;   /* up for so long that leadership may go there without need */
    bool draining; /* the operator wants it to hold nothing */
    bool away;     /* dead for long: others take its place, if there are any */
    uint64_t zone; /* a group takes as few nodes of one zone as it can */
    bool ailing;   /* its disk is full or its clock is off: others lead, if there are any that are not */
    uint64_t host; /* and then as few of one host; 0: not known, as for the zone */
};

/* What the table says of a node. How it does (up, steady, ailing) is left false. */
struct placement_node placement_node_of(const struct node_table_row *row);

enum placement_act { PLACEMENT_NOTHING, PLACEMENT_CHANGE, PLACEMENT_TRANSFER };

struct placement_step {
    enum placement_act act;
    struct raft_server_info servers[RAFT_SERVERS_MAX]; /* CHANGE: the group from now on */
    size_t n_servers;
    struct node_id to; /* TRANSFER; 0: to any voter */
    size_t voters;     /* now */
    bool settled;      /* the group is what the table wants, and all of it has caught up */
};

/* The node table as this node has it, which may be behind. */
struct placement_table {
    const struct placement_node *nodes; /* the live ones, ascending by id */
    size_t n;                           /* 0: nothing is known, nothing is done */
    struct node_id highest; /* of the table: a node with a higher id was not removed, but is newer than the table */
    size_t replicas;        /* of a shard that is not pinned: 1, 3 or 5 */
    const struct node_table_pin *pins;          /* by shard; NULL: none */
    const struct node_table_plan *plans;        /* by shard; NULL: the cluster is below LEVEL_PLANS */
    const struct node_table_standbys *standbys; /* with plans */
};

/* NULL: it is not live. */
const struct placement_node *placement_node_find(const struct placement_table *t, struct node_id id);
/* How much two nodes are likely to fail together; 0: no more than others. */
size_t placement_overlap(const struct placement_node *a, const struct placement_node *b);
/* All zero if there is none. */
const struct node_table_pin *placement_pin_of(const struct placement_table *t, struct shard_id shard);
/* How many replicas a shard with this pin is to have, given the nodes that are not draining. */
size_t placement_target(const struct placement_table *t, const struct node_table_pin *pin);
/* Of a server of a group that this node leads. */
bool placement_caught_up(const struct volume_status *st, size_t server);

/* The nodes that a shard belongs on. They follow from the table alone, so all leaders agree. A pinned shard takes the
 * nodes that it is pinned to, as far as they can hold it. The rest are those of its plan, which may name too few or
 * none. Without plans they are drawn by the shard's number, from as many zones and then hosts as there are, until there
 * are `replicas` nodes, or as many as the shard is pinned to. Nodes that are away come last. */
struct placement_wanted {
    struct node_id nodes[PLACEMENT_VOTERS_MAX];
    size_t n;
    size_t voters; /* odd, or none */
    size_t here;   /* of `nodes`, those that are not away: they come first */
};
void placement_wanted(const struct placement_table *t, struct shard_id shard, struct placement_wanted *out);
/* Whether the node is wanted for the shard, or is sure to be when the planner has seen to it, since there are no
 * others. *out_voters: how many the shard will have then. */
bool placement_expects(const struct placement_table *t, struct shard_id shard, struct node_id id, size_t *out_voters);
/* Whether the node is to have a replica of the directory, with or without a vote. */
bool placement_has_directory(const struct placement_table *t, struct node_id id);

/* `st` is what the group's leader says of itself. */
void placement_decide(const struct volume_status *st, struct node_id self, struct shard_id shard,
                      const struct placement_table *t, struct placement_step *out);
/* The voter that should lead in place of a leader that stops; 0: no other voter is up. */
struct node_id placement_successor(const struct volume_status *st, struct node_id self, struct shard_id shard,
                                   const struct placement_table *t);
/* Whether two of the group's replicas are on one host. The directory's standbys do not count. */
bool placement_shares_host(const struct volume_status *st, struct shard_id shard, const struct placement_table *t);
