/* Decides which nodes should be in a group, and which of them should lead it. Each leader does so for its groups, one
 * step at a time. Pure: what is known goes in, the next step comes out (deploy/docs/CLUSTER.md, Placement). */
#ifndef STORAGE_NODE_WRITER_PLACEMENT_H
#define STORAGE_NODE_WRITER_PLACEMENT_H

#include "replication/volume.h"
#include "storage/node/cluster/node_table.h"

#ifdef __cplusplus
extern "C" {
#endif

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
    const struct placement_node *nodes; /* the live ones */
    size_t n;                           /* 0: nothing is known, nothing is done */
    struct node_id highest; /* of the table: a node with a higher id was not removed, but is newer than the table */
    size_t replicas;        /* of a shard that is not pinned: 1, 3 or 5 */
    const struct node_table_pin *pins; /* by shard; NULL: none */
};

/* The nodes that a shard belongs on. They follow from the table alone, so all leaders agree. A pinned shard takes the
 * nodes that it is pinned to, as far as they can hold it. The rest are drawn by the shard's number, from as many zones
 * and then hosts as there are, until there are `replicas` nodes, or as many as the shard is pinned to. Nodes that are
 * away come last. When a node comes or goes, only the shards that draw it move. */
struct placement_wanted {
    struct node_id nodes[PLACEMENT_VOTERS_MAX];
    size_t n;
    size_t voters; /* odd, or none */
    size_t here;   /* of `nodes`, those that are not away: they come first */
};
void placement_wanted(const struct placement_table *t, struct shard_id shard, struct placement_wanted *out);

/* `st` is what the group's leader says of itself. */
void placement_decide(const struct volume_status *st, struct node_id self, struct shard_id shard,
                      const struct placement_table *t, struct placement_step *out);
/* The voter that should lead in place of a leader that stops; 0: no other voter is up. */
struct node_id placement_successor(const struct volume_status *st, struct node_id self, struct shard_id shard,
                                   const struct placement_table *t);
/* Whether two of the group's replicas are on one host. The directory's standbys, which all nodes have, do not count. */
bool placement_shares_host(const struct volume_status *st, struct shard_id shard, const struct placement_table *t);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_WRITER_PLACEMENT_H */
