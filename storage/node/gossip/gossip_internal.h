/* This header defines the state and the helper functions that the files of the gossip protocol share. Code outside
 * this folder uses gossip.h instead.
 *
 * Guarantees: gossip.members is sorted by node id, and always contains this node. A pointer to a member stays valid
 * until gossip_set_table drops that member.
 *
 * Threads: There is no lock here. The caller of the functions in gossip.h serializes all access.
 *
 * Failures: Only the functions that allocate or look up members can fail. If a health record cannot be stored, the
 * neighbour is asked for it again. */
#pragma once

#include "storage/directory/nodes.h"
#include "storage/node/gossip/changes.h"
#include "storage/node/gossip/gossip.h"

/* Capacity of the member list: one entry for each row of the node table, plus entries for nodes that have joined but
 * are not in this node's copy of the table yet. */
#define GOSSIP_MEMBERS_MAX (DIR_NODES_ROWS_MAX + DIR_NODES_LIVE_MAX)
/* Number of candidate nodes for each of the GOSSIP_NEIGHBOURS neighbour slots, including the first choice. */
#define GOSSIP_WALK_MAX 6
#define GOSSIP_HEARS_MAX (GOSSIP_NEIGHBOURS * GOSSIP_WALK_MAX)
#define GOSSIP_ANSWER_MS 5000    /* A neighbour whose link is up counts as down after this long without a reply. */
#define GOSSIP_CUT_MS 2000       /* A neighbour whose link is down counts as down after this long without a reply. */
#define GOSSIP_CLOCK_STEP_MS 500 /* Changes of a clock offset that are smaller than this are not gossiped. */

struct leader {
    struct change change;
    struct node_id node; /* The shard's leader, or 0 if the leader of this term has stepped down. */
    uint64_t term;
    /* Orders gossip entries that have the same term. A node increments it when gossip wrongly says that the node
     * does, or does not, lead the shard. */
    uint32_t round;
};

/* An entry in a node's gossiped health record. It describes one neighbour that answers that node's polls. */
struct heard {
    struct node_id node;
    bool has_clock;
    int64_t ahead_ms;
    struct rpc_ip ip;
};

/* A node's health record, which only that node writes and all others pass on (NodeHealth on the wire). */
struct health {
    uint64_t sequence; /* The health record's version. 0 means that no record has been received. */
    uint8_t level;
    bool full;
    bool clock_off;
    Pb__ReplicaHealth damage;
    int64_t clock_ms;
    size_t n_hears;
    struct heard *hears;
};

/* This node's direct observations of one neighbour, which is a member that this node polls. */
struct watch {
    bool on;            /* True while the member is a neighbour, which means that this node polls it. */
    bool stays;         /* Temporary mark that neighbours_choose sets on the members that it selects. */
    uint64_t since_ms;  /* When the member became a neighbour. */
    uint64_t chosen_ms; /* When the member was last selected as a neighbour. */
    bool linked;
    struct rpc_ip ip;
    bool heard;
    uint64_t heard_ms;
    bool has_clock;
    uint64_t clock_heard_ms;
    int64_t ahead_ms; /* How far the neighbour's clock is ahead of this node's clock. */
    bool misses_us;
    uint8_t level;
    bool older; /* True if the neighbour runs an older version of Pillarbox that gossips no health records. */
    bool full;  /* True if the neighbour runs an older version of Pillarbox and reports a full disk. */
};

/* The state of this node's gossip requests to one member. */
struct pending_request {
    bool due;
    bool busy;
    uint64_t run; /* The gossip_config.run value in the member's last reply. */
    uint64_t seq;
    uint64_t tables_version;
};

struct member {
    struct node_id id;
    /* The member's row of the node table. All flags are false if the node is not in this node's copy of the table
     * yet. */
    struct gossip_row row;
    uint64_t listed_ms; /* When the node table first listed the node as a member. */
    struct health health;
    struct change health_change;
    struct watch watch;
    struct pending_request pending_request;

    /* The remaining fields hold the results of the last members_evaluate. */
    struct condition now;
    struct change state_change;
    int64_t told_clock_ms;
    bool was_reached; /* True if the member has ever been reachable. */
    /* True if the member is unreachable now. A new member that has never been reachable counts only after a grace
     * period. */
    bool lost;
    bool has_clock;
    int64_t ahead_ms;          /* How far the member's clock is ahead of this node's clock. */
    struct rpc_ip gossiped_ip; /* The IP address from which other nodes see the member connect. */
    /* When the member's disk became full or its clock became wrong. 0 means that the member is healthy. */
    uint64_t ailing_ms;
    uint64_t ailing_last_ms; /* When the member's disk was last full or its clock last wrong. 0 means never. */
    struct member *next;     /* The next entry in the queue of the breadth-first search for reachable members. */
};

struct gossip {
    struct gossip_config cfg;
    struct changes changes;
    struct leader *leaders; /* The leader of each shard, indexed by shard number. */

    struct member **members; /* The array is sorted by node id, in ascending order. */
    size_t n_members;
    struct member *self;
    struct node_id highest; /* The highest node id in the node table. */
    uint32_t n_listed;
    bool older_programs;
    bool asks_all;
    char own_rpc[GOSSIP_ADDRESS_BYTES];
    /* The candidate nodes for each of this node's neighbour slots, in the order in which they are tried. Unused
     * elements are NULL. */
    struct member *walks[GOSSIP_NEIGHBOURS][GOSSIP_WALK_MAX];
    size_t n_answering; /* Number of neighbours that currently answer. */
    bool has_time;
    int64_t *clocks; /* Scratch array with space for one clock offset per member. */

    /* The state of the current download of the cluster's node and shard tables. They are fetched from one node at a
     * time. */
    struct tables_fetch fetch;
    /* The node from which to fetch the node and shard tables next, or 0 if there is none. */
    struct node_id source;
    char source_rpc[GOSSIP_ADDRESS_BYTES];
    /* The node to which a request for the node and shard tables is outstanding, or 0. */
    struct node_id fetching;
    /* The version of the tables in fetch.draft once they have been fetched completely, and 0 until then. */
    uint64_t fetched;
};

static inline bool member_is_listed(const struct member *m)
{
    return m->row.claimed && !m->row.removed;
}

/* Returns how long a neighbour may go without replying before it counts as down. */
static inline uint64_t watch_timeout_ms(const struct watch *w)
{
    return w->linked ? GOSSIP_ANSWER_MS : GOSSIP_CUT_MS;
}

static inline bool clocks_are_near(int64_t a, int64_t b, int64_t ms)
{
    return a > b ? a - b <= ms : b - a <= ms;
}

/* --- Defined in members.c --- */
struct member *member_find(const struct gossip *x, struct node_id id);
/* Stores in *out the member with this id. A node that joined too recently to be in the node table is first added to
 * the member list. Returns ERR_NOTFOUND if the node's row was deleted from the table long ago, ERR_LIMIT if the
 * member list is full, and ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err member_get(struct gossip *x, struct node_id id, struct member **out);

/* --- Defined in neighbours.c --- */
/* Recomputes the candidate nodes for each of this node's gossip neighbour slots. Call it after the node table has
 * changed. */
void neighbours_plan(struct gossip *x);
/* Chooses the neighbours (the members that this node polls) from the candidates that neighbours_plan computed, and
 * sets watch.on for exactly those members. */
void neighbours_choose(struct gossip *x, uint64_t now_ms);
bool neighbour_answers(const struct member *m, uint64_t now_ms);

/* --- Defined in failure_detector.c --- */
/* Recomputes the cluster's time, and each member's reachability and health. */
void members_evaluate(struct gossip *x, const struct gossip_view *view, uint64_t now_ms);

/* --- Defined in health.c --- */
/* Creates a new health record for this node if the previous one is out of date. */
void health_update(struct gossip *x, uint64_t now_ms);
/* Stores a received health record if it is newer than the one already known for its node. */
MUST_CHECK enum err health_take(struct gossip *x, const Pb__NodeHealth *from);
/* Converts the member's health record to its wire form, allocating from `arena`. */
MUST_CHECK enum err health_fill(const struct member *m, struct arena *arena, Pb__NodeHealth **out);

/* --- Defined in leader_map.c --- */
/* Records the leader and term of `shard` as the node `observer` sees them. The observer is either this node or a
 * neighbour that runs an older version of Pillarbox. */
void leader_see(struct gossip *x, struct node_id observer, uint32_t shard, struct node_id leader, uint64_t term);
/* Merges the leaders in a neighbour's reply into this node's map, keeping the newer entry for each shard. */
void leaders_take(struct gossip *x, const Pb__MapChanges *from);
