/* The map's parts among themselves: slots (nodes.c), routing (nodes_route.c), the refresh thread (nodes_refresh.c),
 * what a map says (nodes_map.c), whose maps count (nodes_choice.c), and IP addresses for names (nodes_ip.c). */
#ifndef FRONTEND_SESSION_NODES_INTERNAL_H
#define FRONTEND_SESSION_NODES_INTERNAL_H

#include <pthread.h>

#include "frontend/session/nodes.h"
#include "proto/base/arena.h"
#include "proto/rpc/address.h"
#include "proto/schema/read.pb-c.h"

#ifdef __cplusplus
extern "C" {
#endif

#define SLOT_NONE UINT32_MAX
#define NODES_SHARDS_MAX 65536

enum node_state { NODE_FREE, NODE_LIVE, NODE_RETIRED };

/* What a node's last map said of its cluster. */
struct node_said {
    bool known; /* it has answered since its link came up */
    struct u128 cluster;
    bool several; /* members */
    bool leader;  /* of the directory */
    bool domains;
};

/* One url that is or was a node's. Changed by the refresh thread only; atomics are read by calls. A slot is freed when
 * it is retired and has no users: a user counts itself first and looks at the state then. */
struct node {
    struct nodes *map;
    unsigned slot;
    uint32_t state;    /* atomic */
    uint32_t users;    /* atomic */
    uint64_t id;       /* atomic; 0: it has not answered yet */
    bool listed;       /* atomic; the node table's row id leads here */
    bool circuit;      /* atomic; open */
    bool knows_leader; /* atomic; of the directory, in its last answer */
    bool trusted;      /* atomic; the expected node of our cluster has answered since the link came up */
    uint8_t level;     /* atomic; that its program knows, in its last answer; 0: none yet */
    struct rpc_client *client;
    struct rpc_subscriber *sub;
    char *rpc;
    char *events; /* NULL: not subscribed */
    bool seed;
    struct node *named; /* this is the IP address of that slot's node; NULL: of none */
    uint64_t opened_ms;
    struct node_said said;
    struct rpc_call probe;
    bool was_up;      /* the link, when last looked at */
    bool probing;     /* sent, not consumed */
    bool probed;      /* under the lock: answered, or failed */
    uint64_t sent_ms; /* the probe */
};

struct shard_route {
    uint64_t term;   /* atomic; written after slot */
    uint32_t slot;   /* atomic; SLOT_NONE: unknown */
    uint64_t leader; /* node id: who leads, or led before this term; 0: none known */
};

/* The number of shards is fixed, so it is made once. */
struct route_table {
    uint32_t n;
    struct shard_route shards[];
};

struct nodes {
    struct nodes_config cfg;
    char *events_url;
    char *seeds;
    unsigned n_seeds;
    struct node nodes[NODES_MAX];
    unsigned n_slots;          /* atomic; ever used */
    unsigned turn;             /* atomic; where the search for a candidate begins */
    bool rows_known;           /* atomic; the node table is known: only listed nodes are routed to */
    struct route_table *table; /* atomic; NULL before the first answer */
    uint8_t level;             /* atomic; of the cluster */
    uint64_t table_ms;         /* when the table was made; written before it */
    struct u128 cluster;
    bool cluster_known;
    bool cluster_told;
    struct u128 best; /* the cluster that most speaks for, */
    uint64_t best_ms; /* since then; 0: there is none */
    bool undecided_told;
    bool replaced;          /* atomic */
    int64_t clock_ahead_ms; /* atomic; this machine's clock, of the cluster's time */
    bool clock_told;
    uint64_t open_told_ms; /* when a failure to open a node was logged last; 0: never */
    uint64_t polled_ms;
    pthread_t thread;
    bool thread_started;
    bool poked; /* atomic; signalled under the lock */
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool stop;
};

/* --- nodes.c: refresh thread, or before it runs --- */
/* ERR_LIMIT: no slot is free. */
MUST_CHECK enum err node_open(struct nodes *m, const char *rpc, struct node **out, struct buf *why);
MUST_CHECK enum err node_subscribe(struct node *n, const char *url, struct buf *why);
/* No-op over inproc, whose sockets are closed at the end only. */
void node_unsubscribe(struct node *n);
void node_close(struct node *n);
void node_retire(struct node *n);
bool node_is_inproc(const struct node *n);
/* --- and any thread --- */
uint32_t node_state(const struct node *n);
/* Calls may be sent there: it has a row in the node table, or the table is not known yet. */
bool node_routable(const struct node *n);
unsigned nodes_used(const struct nodes *m);
/* The slot of a node that is routed to. */
uint32_t nodes_slot_of(const struct nodes *m, uint64_t id);
void nodes_poke(struct nodes *m);

/* --- nodes_map.c --- */
void nodes_absorb(struct nodes *m, struct node *n, struct slice answer, struct arena *arena);
/* Routes each shard to the slot that its leader has now. */
void nodes_route_shards(struct nodes *m);

/* --- nodes_choice.c --- */
/* Chooses m->cluster from what the nodes have said, or finds that it has been replaced. The time never goes back. */
void nodes_choose(struct nodes *m, uint64_t now_ms);

/* --- nodes_ip.c --- */
/* Opens a slot at the IP address that the map has for the row, if the row's own slot does not work. */
void nodes_ip_absorb(struct nodes *m, struct node *named, const Pb__NodeRow *row, const Pb__ReadMapResult *map,
                     uint64_t now_ms);
/* For a live slot of an IP address: lists it, or takes it off the list, or retires it. */
void nodes_ip_turn(struct node *n);

/* --- nodes_refresh.c --- */
MUST_CHECK enum err nodes_refresh_start(struct nodes *m);
void nodes_refresh_stop(struct nodes *m);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SESSION_NODES_INTERNAL_H */
