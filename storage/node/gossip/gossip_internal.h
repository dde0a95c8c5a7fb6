/* The state that the files of this folder share. */
#pragma once

#include "storage/directory/nodes.h"
#include "storage/node/gossip/changes.h"
#include "storage/node/gossip/gossip.h"

#define GOSSIP_MEMBERS_MAX (DIR_NODES_ROWS_MAX + DIR_NODES_LIVE_MAX) /* the rows, and nodes newer than the table */
#define GOSSIP_WALK_MAX 6 /* nodes that are tried in place of one neighbour, itself included */
#define GOSSIP_HEARS_MAX (GOSSIP_NEIGHBOURS * GOSSIP_WALK_MAX)
#define GOSSIP_ANSWER_MS 5000    /* without an answer for so long a neighbour is down, */
#define GOSSIP_CUT_MS 2000       /* and without a link for so long */
#define GOSSIP_CLOCK_STEP_MS 500 /* smaller changes of a clock are not told */

struct leader {
    struct change change;
    struct node_id node; /* 0: the term's leader has given up */
    uint64_t term;
    uint32_t round; /* rises when a node corrects what is said of it */
};

struct heard {
    struct node_id node;
    bool has_clock;
    int64_t ahead_ms;
    struct rpc_ip ip;
};

/* NodeReport */
struct health {
    uint64_t sequence; /* 0: there is none */
    uint8_t level;
    bool full;
    bool clock_off;
    Pb__ReplicaHealth damage;
    int64_t clock_ms;
    size_t n_hears;
    struct heard *hears;
};

/* What this node has seen of a neighbour itself. */
struct watch {
    bool on;
    bool stays;         /* while the neighbours are chosen */
    uint64_t since_ms;  /* when it became a neighbour */
    uint64_t chosen_ms; /* when it last had to be one */
    bool linked;
    struct rpc_ip ip;
    bool heard;
    uint64_t heard_ms;
    bool has_clock;
    uint64_t clock_heard_ms;
    int64_t ahead_ms; /* of this node's clock */
    bool misses_us;
    uint8_t level;
    bool older; /* its program makes no health records */
    bool full;  /* as such a program says */
};

/* The requests to a node. */
struct pending_request {
    bool due;
    bool busy;
    uint64_t run; /* of its last answer */
    uint64_t seq;
    uint64_t tables_version;
};

struct member {
    struct node_id id;
    struct gossip_row row; /* all false: the node is newer than the table */
    uint64_t listed_ms;    /* since when it is a member */
    struct health health;
    struct change health_change;
    struct watch watch;
    struct pending_request pending_request;

    /* As it was last checked: */
    struct condition now;
    struct change state_change;
    int64_t told_clock_ms;
    bool was_reached; /* at any time */
    bool lost;        /* it is not reached, and has had its time */
    bool has_clock;
    int64_t ahead_ms;          /* of this node's clock */
    struct rpc_ip gossiped_ip; /* where other nodes hear it from */
    uint64_t ailing_ms;        /* since when it is full or off; 0: it is not */
    uint64_t ailing_last_ms;   /* when it last was; 0: never */
    struct member *next;       /* in the search for those that are reached */
};

struct gossip {
    struct gossip_config cfg;
    struct changes changes;
    struct leader *leaders; /* by shard */

    struct member **members; /* ascending by id */
    size_t n_members;
    struct member *self;
    struct node_id highest; /* of the table */
    uint32_t n_listed;
    bool older_programs;
    bool asks_all;
    char own_rpc[GOSSIP_ADDRESS_BYTES];
    /* For each neighbour the nodes that are tried, in turn; NULL behind the last. */
    struct member *walks[GOSSIP_NEIGHBOURS][GOSSIP_WALK_MAX];
    size_t n_answering; /* neighbours */
    bool has_time;
    int64_t *clocks; /* room for one of each member */

    /* The tables are fetched from one node at a time. */
    struct tables_fetch fetch;
    struct node_id source; /* to ask next; 0: none */
    char source_rpc[GOSSIP_ADDRESS_BYTES];
    struct node_id fetching; /* is being asked */
    uint64_t fetched;        /* the version of fetch.draft, once that is whole */
};

static inline bool member_is_listed(const struct member *m)
{
    return m->row.claimed && !m->row.removed;
}

/* How long a neighbour may be silent. */
static inline uint64_t watch_timeout_ms(const struct watch *w)
{
    return w->linked ? GOSSIP_ANSWER_MS : GOSSIP_CUT_MS;
}

static inline bool clocks_are_near(int64_t a, int64_t b, int64_t ms)
{
    return a > b ? a - b <= ms : b - a <= ms;
}

/* --- members.c --- */
struct member *member_find(const struct gossip *x, struct node_id id);
/* Finds or adds. ERR_NOTFOUND: its row was removed long ago; ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err member_get(struct gossip *x, struct node_id id, struct member **out);

/* --- neighbours.c --- */
/* After the table has changed. */
void neighbours_plan(struct gossip *x);
/* Sets who is watched. */
void neighbours_choose(struct gossip *x, uint64_t now_ms);
bool neighbour_answers(const struct member *m, uint64_t now_ms);

/* --- failure_detector.c --- */
void members_evaluate(struct gossip *x, const struct gossip_view *view, uint64_t now_ms);

/* --- health.c --- */
/* Writes this node's next health record, if the last one is out of date. */
void health_update(struct gossip *x, uint64_t now_ms);
MUST_CHECK enum err health_take(struct gossip *x, const Pb__NodeHealth *from);
MUST_CHECK enum err health_fill(const struct member *m, struct arena *arena, Pb__NodeHealth **out);

/* --- leader_map.c --- */
/* What a node knows from its own replica, or an older program says. */
void leader_see(struct gossip *x, struct node_id observer, uint32_t shard, struct node_id leader, uint64_t term);
void leaders_take(struct gossip *x, const Pb__MapChanges *from);
