/* This module holds the planner's model of the cluster for one round. The model shows the cluster as it will be once
 * all current plans have been carried out, and the planner's steps change it one move at a time. A move that may
 * begin now also changes its shard's row, which is the plan that is stored in the directory (ShardPlan). Any other
 * move waits, and a later round finds it again.
 *
 * Guarantees: A round records at most MODEL_MOVES_MAX moves and changes at most MODEL_ROWS_MAX rows. The whole model
 * is allocated in the round's arena, and changing it does not affect the cluster until the rows are proposed.
 *
 * Threads: The model has no lock, does no I/O, and is used by one thread at a time.
 *
 * Failures: Only model_build can fail, when the arena is exhausted. Problems that prevent balancing are recorded as
 * obstacles for the operator. */
#pragma once

#include "storage/node/balance/loads.h"
#include "proto/base/arena.h"

#define MODEL_MOVES_MAX 1024 /* Maximum number of replica moves in one planning round. */
#define MODEL_ROWS_MAX 1024  /* Maximum number of shards whose placement plan one planning round may change. */
/* Maximum number of obstacles (problems that prevent balancing) that one planning round reports to the operator.
 * Further obstacles are dropped. */
#define MODEL_OBSTACLES_MAX 16
/* A shard up to this size counts as small. Many small shards may be copied to a node at the same time. */
#define MODEL_SMALL_BYTES (16.0 * (1 << 20))
#define MODEL_COPIES_MAX 2 /* Maximum number of large shards that one node sends or receives at a time. */

struct model_input {
    /* The cluster's node and shard tables, including each shard's placement plan. Of the nodes' health fields, the
     * planner uses only `up` and `ailing`. */
    struct placement_table table;
    uint32_t n_shards; /* Number of shards, including the directory shard. */
    /* Number of replicas that the directory shard should have. 0 selects DIR_DIRECTORY_REPLICAS_MAX. */
    uint32_t directory_replicas;
    bool stopped; /* True if balancing is stopped, so that only repairs are planned. */
    /* True if this is the only node and no other node can join it. Its shards then need no placement plans. */
    bool alone;
    uint64_t now_ms; /* The current monotonic time. It must not be 0. */
    uint64_t wall_ms;
};

struct model_node;
struct model_shard;

/* A slot for one replica of a shard. */
struct model_replica {
    uint64_t id; /* The id of the node that holds the replica, or 0 if the slot is free. */
    /* The node that holds the replica. NULL if the slot is free or the node was removed. */
    struct model_node *node;
    struct model_shard *shard;
    /* The next element in the list of replicas on one node (model_node.replicas). The directory shard's replicas are
     * not in any such list. */
    struct model_replica *next;
    struct model_replica **link;
};

struct model_node {
    const struct placement_node *at;
    struct node_load *load; /* The node's load statistics, or NULL if it has not sent any. */
    /* True if the node may receive replicas, because it is neither draining nor away (down for a long time). */
    bool takes;
    bool ready; /* True if the node is up and has sent its load statistics. */
    double capacity;
    /* The node's relative share of replicas when they are balanced by count. It is 1 for a disk of the median size. */
    double share;
    double bytes;
    /* The node's free bytes, minus its free-space reserve and the size of the replicas being copied to it. */
    double room;
    uint32_t count; /* Number of account shards with a replica on the node. */
    uint32_t small; /* Number of the node's account shards that are at most MODEL_SMALL_BYTES in size. */
    struct model_replica *replicas;
    uint32_t copies;   /* Number of large shards that the node is currently sending or receiving. */
    double bulk_bytes; /* Total size of the small shards that are being copied to the node. */
    /* Number of replicas on this node into which a shard split is currently moving accounts. It is counted only
     * while the planner places new shards. */
    uint32_t filling;
    /* The remaining fields describe the shards that this node is planned to lead. model_leaders_count sets them. */
    struct model_shard *led;
    /* Leadership weight: MODEL_LEADER_WEIGHT for each account shard that the node leads, plus 1 for the directory
     * shard. */
    uint32_t weight;
    double recent; /* Recent requests per second to the shards that the node leads. */
    double average;
};

/* How much an account shard counts when leadership is balanced across nodes. The directory shard counts as 1. With
 * these weights, the leaders of account shards are spread as evenly as possible, and the directory shard is led by
 * one of the nodes that lead fewer account shards. */
#define MODEL_LEADER_WEIGHT 2

struct model_shard {
    uint32_t id;
    const struct shard_load *load;
    const struct node_table_pin *pin;
    double bytes;
    uint32_t target; /* Number of replicas that the shard should have. */
    uint32_t n;
    struct model_replica places[DIR_REPLICAS_MAX];
    /* The shard's placement plan: the nodes and the leader that it should have. row.n is 0 if no plan is stored for
     * the shard and no leader has sent statistics for it. */
    struct node_table_plan row;
    bool changed; /* True if the current planning round has changed the placement plan in `row`. */
    bool grown;   /* True if the shard's placement plan is new, or names more nodes than before. */
    bool moving;  /* True if the shard's Raft group does not match its placement plan yet. */
    /* True if the `places` array reflects a replica move that cannot begin yet, and is therefore not in `row`. */
    bool waits;
    bool whole; /* True if the shard has all its replicas, and all are on nodes where they can stay. */
    /* The remaining fields are set by model_leaders_count. */
    struct model_node *leader;
    struct model_shard *next_led;
    /* The nodes that may lead the shard, in ascending order of id. Empty if an operator has pinned the shard's
     * leadership to one node. */
    struct model_node *electable[DIR_REPLICAS_MAX];
    uint32_t n_electable;
};

struct model {
    const struct model_input *in;
    struct arena *arena;
    size_t n_nodes;
    struct model_node *nodes; /* The nodes, in the same order as in the input's table. */
    struct model_shard *shards;
    struct node_table_standbys standbys;
    size_t n_eligible;
    struct model_node **eligible; /* The nodes that may receive replicas. */
    double mean_fill;
    /* True if the planner has all the information that balancing needs: every node that may receive replicas is up
     * and has sent its load statistics, and every shard has a placement plan and a known size. */
    bool complete;
    /* True if some replica is being copied to a node that is up and has sent its load statistics. */
    bool copying;
    /* The remaining fields hold the results of the planning round. */
    size_t n_changed;
    /* True if some shard's placement was changed only to balance the cluster, rather than to repair the shard. */
    bool evens;
    bool waits; /* True if some replica move has to wait for a later planning round. */
    size_t n_moves;
    Pb__BalanceMove *moves; /* The replica moves that this planning round has chosen. */
    size_t n_obstacles;
    Pb__BalanceObstacle obstacles[MODEL_OBSTACLES_MAX];
};

static inline double model_min(double a, double b)
{
    return a < b ? a : b;
}

static inline double model_max(double a, double b)
{
    return a > b ? a : b;
}

/* Returns the node's id, or 0 if `n` is NULL. */
static inline uint64_t model_id(const struct model_node *n)
{
    return n == NULL ? 0 : n->at->id.v;
}

/* Builds the planner's model of the cluster from the node and shard tables and the load statistics. A shard without
 * a placement plan gets a plan that names the current members of its Raft group. `extra` is the number of new, empty
 * shards to add after the existing ones. Returns ERR_NOMEM if the arena is exhausted. */
MUST_CHECK enum err model_build(struct model *m, const struct model_input *in, struct loads *loads, uint32_t extra,
                                struct arena *a);

/* Returns the node with this id, or NULL if it was removed from the cluster. */
struct model_node *model_node(const struct model *m, uint64_t id);
/* Returns the shard's replica slot on the node `id`, or NULL if it has none there. With id 0, returns a free slot. */
struct model_replica *model_place(struct model_shard *s, uint64_t id);
/* Returns whether the node `id` has the shard's data, according to the latest statistics from the shard's leader. */
bool model_holds(const struct model_shard *s, uint64_t id);
/* Returns whether an operator has pinned the shard, or its leadership, to this replica's node. */
bool model_is_pinned(const struct model_replica *r);
/* Returns a score for how likely the node `n` is to fail together with the shard's replicas, not counting the
 * replica `leaving`. The score is the sum of placement_overlap over those replicas. */
size_t model_overlap(const struct model_shard *s, const struct model_replica *leaving, const struct model_node *n);
/* Returns whether the node has space for a copy of the shard, or already has its data. n->load must not be NULL. */
bool model_has_room(const struct model_node *n, const struct model_shard *s);
/* Returns whether the limits on concurrent copies allow a copy of the shard to the node `to` to begin now. */
bool model_may_start(const struct model *m, const struct model_shard *s, const struct model_node *to);
/* Returns how far the node's disk usage may differ from the cluster's mean before the node counts as unbalanced. The
 * result is a fraction of the node's capacity. */
double model_tolerance(const struct model *m, const struct model_node *n);
/* Returns a score for how unbalanced the node's disk usage would be if the node held `more` additional bytes. The
 * score is 0 while the usage differs from the cluster's mean by at most `part` * model_tolerance(), and grows
 * quadratically beyond that. */
double model_cost(const struct model *m, const struct model_node *n, double more, double part);
/* Returns a deterministic pseudo-random number between 0 and 1 for this shard and node. It breaks ties, so that
 * shards do not all end up on the same nodes. */
double model_draw(const struct model_shard *s, const struct model_node *n);

/* Assigns the replica slot `r` to the node `to`, or frees the slot if `to` is NULL. Unlike model_move, it does not
 * record a move or change the shard's placement plan. */
void model_put(struct model_replica *r, struct model_node *to);
/* Moves the replica slot `r` to the node `to`, or frees the slot if `to` is NULL, and records the move in m->moves.
 * The shard's placement plan changes only if the move may begin now. m->n_moves must be less than MODEL_MOVES_MAX. */
void model_move(struct model *m, struct model_replica *r, struct model_node *to, Pb__MoveReason reason);
/* Marks the shard's placement plan as changed. Returns false if this planning round has already changed the plans of
 * MODEL_ROWS_MAX other shards, in which case the caller must leave this shard's plan unchanged. */
bool model_change(struct model *m, struct model_shard *s);
/* Records a problem that prevents balancing, to be shown to the operator. Does nothing if a problem of the kind
 * `what` is already recorded for `node`. */
void model_obstacle(struct model *m, Pb__Obstacle what, uint64_t node, uint32_t shard);

/* Determines which nodes may lead each shard, and which shards each node leads. Call it after the nodes for each
 * shard's replicas have been chosen. */
void model_leaders_count(struct model *m);
/* Sets the shard's planned leader to the node `to`, or to none if `to` is NULL. This changes the shard's placement
 * plan, which the caller may do only if model_change permits it. */
void model_lead(struct model_shard *s, struct model_node *to);
