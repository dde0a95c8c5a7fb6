/* The cluster as one round of the planner sees it: as it will be when all plans are carried out. The planner changes
 * it move by move. A move that may begin now also changes the row of its shard; the others wait, and a later round
 * finds them again. All of it lies in the arena of the round. */
#pragma once

#include "storage/node/balance/loads.h"
#include "proto/base/arena.h"

#define MODEL_MOVES_MAX 1024                 /* of replicas, in a round */
#define MODEL_ROWS_MAX 1024                  /* changed in a round */
#define MODEL_OBSTACLES_MAX 16               /* further ones are not told */
#define MODEL_SMALL_BYTES (16.0 * (1 << 20)) /* shards up to this size move in bulk */
#define MODEL_COPIES_MAX 2                   /* of larger ones, that a node sends or receives at a time */

struct model_input {
    struct placement_table table; /* with plans. Of a node's state `up` and `ailing` count */
    uint32_t n_shards;            /* the directory included */
    uint32_t directory_replicas;  /* 0: DIR_DIRECTORY_REPLICAS_MAX */
    bool stopped;
    bool alone;      /* the only node cannot be joined by others, so its shards need no plans */
    uint64_t now_ms; /* monotonic, not 0 */
    uint64_t wall_ms;
};

struct model_node;
struct model_shard;

/* One of the places of a shard. */
struct model_replica {
    uint64_t id;             /* 0: the place is free */
    struct model_node *node; /* NULL also when the node was removed */
    struct model_shard *shard;
    struct model_replica *next; /* on the same node; the directory is in no such list */
    struct model_replica **link;
};

struct model_node {
    const struct placement_node *at;
    struct node_load *load; /* NULL: it has not reported */
    bool takes;             /* it is neither draining nor away */
    bool ready;             /* it is up and has reported */
    double capacity;
    double share; /* of the replicas, where bytes do not matter; 1 for the usual disk */
    double bytes;
    double room;    /* above the reserve, less what is on its way */
    uint32_t count; /* of account shards */
    uint32_t small; /* of those */
    struct model_replica *replicas;
    uint32_t copies;   /* of large shards, under way */
    double bulk_bytes; /* of small shards, on their way here */
    uint32_t filling;  /* replicas that splits are filling; counted only while new shards are placed */
    /* By the rows, from model_leaders_count on: */
    struct model_shard *led;
    uint32_t weight; /* MODEL_LEADER_WEIGHT for each account shard, and 1 for the directory */
    double recent;   /* requests a second */
    double average;
};

/* So account shards are spread exactly, and the directory's leader is among the nodes that have fewer. */
#define MODEL_LEADER_WEIGHT 2

struct model_shard {
    uint32_t id;
    const struct shard_load *load;
    const struct node_table_pin *pin;
    double bytes;
    uint32_t target; /* replicas */
    uint32_t n;
    struct model_replica places[DIR_REPLICAS_MAX];
    struct node_table_plan row; /* n 0: the shard has no plan, and was not reported either */
    bool changed;               /* the row */
    bool grown;                 /* the row is new, or has more nodes */
    bool moving;                /* the group is not yet as the row says */
    bool waits;                 /* `places` is ahead of the row */
    bool whole;                 /* it has all its places, on nodes where they can stay */
    /* From model_leaders_count on: */
    struct model_node *leader;
    struct model_shard *next_led;
    struct model_node *electable[DIR_REPLICAS_MAX]; /* ascending by id; none if the leader is pinned */
    uint32_t n_electable;
};

struct model {
    const struct model_input *in;
    struct arena *arena;
    size_t n_nodes;
    struct model_node *nodes; /* as in the table */
    struct model_shard *shards;
    struct node_table_standbys standbys;
    size_t n_eligible;
    struct model_node **eligible; /* the nodes that take replicas */
    double mean_fill;
    bool complete; /* all nodes that take replicas are ready, and all shards were reported */
    bool copying;  /* some move is under way among nodes that are ready */
    /* What the round has found: */
    size_t n_changed;
    bool evens; /* some row has changed only to even the cluster out */
    bool waits; /* some move does */
    size_t n_moves;
    Pb__BalanceMove *moves; /* of replicas */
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

/* 0 for NULL. */
static inline uint64_t model_id(const struct model_node *n)
{
    return n == NULL ? 0 : n->at->id.v;
}

/* A shard without a plan gets one that names the members of its group. `extra` empty shards follow the cluster's.
 * ERR_NOMEM. */
MUST_CHECK enum err model_build(struct model *m, const struct model_input *in, struct loads *loads, uint32_t extra,
                                struct arena *a);

/* NULL: it was removed. */
struct model_node *model_node(const struct model *m, uint64_t id);
/* NULL: the shard has no place there. With id 0: a free place. */
struct model_replica *model_place(struct model_shard *s, uint64_t id);
/* Whether the node has the shard's data, as far as was reported. */
bool model_holds(const struct model_shard *s, uint64_t id);
bool model_is_pinned(const struct model_replica *r);
/* Of a node with the shard's other replicas, `leaving` left out. */
size_t model_overlap(const struct model_shard *s, const struct model_replica *leaving, const struct model_node *n);
bool model_has_room(const struct model_node *n, const struct model_shard *s);
/* Whether a copy of the shard could begin now. */
bool model_may_start(const struct model *m, const struct model_shard *s, const struct model_node *to);
/* By how much a node's fill may differ from the mean. */
double model_tolerance(const struct model *m, const struct model_node *n);
/* What it costs that the node, with `more` bytes, is further from the mean than this fraction of its tolerance. */
double model_cost(const struct model *m, const struct model_node *n, double more, double part);
/* Between 0 and 1, always the same: it decides among equals, so that shards do not all share the same nodes. */
double model_draw(const struct model_shard *s, const struct model_node *n);

/* Gives a place to a node, and records nothing. NULL frees it. */
void model_put(struct model_replica *r, struct model_node *to);
/* The same as a move. There are fewer than MODEL_MOVES_MAX so far. */
void model_move(struct model *m, struct model_replica *r, struct model_node *to, Pb__MoveReason reason);
/* Records that the shard's row changes. False: it must not, since the round has changed enough rows. */
bool model_change(struct model *m, struct model_shard *s);
void model_obstacle(struct model *m, Pb__Obstacle what, uint64_t node, uint32_t shard);

/* When the rows have their nodes: finds who may lead each shard, and what each node leads. */
void model_leaders_count(struct model *m);
/* Sets the leader of a shard whose row may change; NULL: none. */
void model_lead(struct model_shard *s, struct model_node *to);
