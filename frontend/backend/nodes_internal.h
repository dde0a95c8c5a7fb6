/* Shared by the files of the cluster map. Each uses only those before it: slots (nodes.c), routing (nodes_route.c),
 * whose maps count (nodes_choice.c), IP addresses for names (nodes_ip.c), rows and leaders (nodes_map.c), the map as
 * changes (nodes_changes.c), a node's answer (nodes_answer.c), the refresh thread (nodes_refresh.c), nodes_open.c. */
#pragma once

#include <pthread.h>

#include "frontend/backend/nodes.h"
#include "proto/base/arena.h"
#include "proto/base/job.h"
#include "proto/cluster/tables.h"
#include "proto/rpc/transport/address.h"
#include "proto/schema/read.pb-c.h"

#define NODES_REPLICAS_MAX 16
#define NODES_CACHED_IDS 4096
#define NODES_REQUEST_BYTES 128 /* a ReadMap with `since`, at most */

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
    uint32_t state;      /* atomic */
    uint32_t users;      /* atomic */
    uint64_t id;         /* atomic; 0: it has not answered yet */
    bool listed;         /* atomic; the node table's row id leads here */
    bool covered;        /* atomic; the slot of its IP address takes its calls */
    bool circuit;        /* atomic; open */
    bool suspected;      /* atomic; a call's answer is late */
    bool knows_leader;   /* atomic; of the directory, in its last answer, if it is asked regularly */
    bool trusted;        /* atomic; the expected node of our cluster has answered since the link came up */
    uint64_t connection; /* atomic; the client's, when last looked at. `trusted` is about this one */
    uint8_t level;       /* atomic; that its program knows, in its last answer; 0: none yet */
    struct rpc_client *client;
    struct rpc_subscriber *sub;
    char *rpc;
    char *events; /* NULL: not subscribed */
    bool seed;
    struct node *named; /* this is the IP address of that slot's node; NULL: of none */
    struct rpc_ip ip;   /* where other nodes hear it from */
    uint64_t opened_ms;
    struct node_said said;
    struct rpc_call probe;
    bool probing; /* sent, not consumed */
    bool probed;  /* atomic, set under the lock: answered, or failed */
    uint64_t probe_connection;
    uint64_t sent_ms;   /* atomic; the probe */
    bool older;         /* it answers with the whole map */
    bool source;        /* it is among those that are asked for changes in turn */
    bool asked_changes; /* by the probe; else only who it is */
    bool more;          /* its last answer said that further changes wait */
    uint64_t run;       /* these two are of that answer */
    uint64_t seq;
};

struct shard_route {
    uint64_t term;                         /* atomic; written after slot */
    uint64_t leader;                       /* node id: who leads, or led before this term; 0: none known */
    uint32_t slot;                         /* atomic; the leader's, plus 1; 0: unknown */
    uint32_t n_replicas;                   /* atomic; 0: unknown */
    uint32_t replicas[NODES_REPLICAS_MAX]; /* atomic; node ids */
};

struct nodes {
    struct nodes_config cfg;
    char *events_url;
    char *seeds;
    unsigned n_seeds;
    struct node nodes[NODES_MAX];
    unsigned n_slots;                      /* atomic; ever used */
    unsigned next_candidate;               /* atomic; where the search for a candidate begins */
    bool rows_known;                       /* atomic; the node table is known: only listed nodes are routed to */
    uint16_t slot_by_id[NODES_CACHED_IDS]; /* atomic; where nodes_slot_of looks first */
    unsigned next_follower;                /* atomic */
    struct shard_route *routes;            /* of all shards that there can be */
    uint32_t n_shards;                     /* atomic; 0 before the first answer */
    uint32_t first_shards;                 /* atomic; written before n_shards; 0: none was added */
    bool restoring;                        /* atomic; the cluster, by the last map */
    uint8_t level;                         /* atomic; of the cluster */
    uint8_t level_known;                   /* atomic; the lowest that a node's program knows; 0: none has said */
    uint64_t suspensions;                  /* atomic */
    uint64_t first_ms;                     /* of the first answer; written before n_shards */
    struct tables tables;
    struct tables_fetch fetch;
    struct node *fetcher;  /* whose probe asks for the tables; NULL: none does */
    bool rows_again;       /* some row of `tables` could not be used */
    bool slots_changed;    /* since the shards were routed */
    unsigned last_source;  /* the slot that was asked for changes last */
    uint64_t sources_ms;   /* when a source was last given up for another */
    unsigned refresh_soon; /* atomic; slot + 1; 0: none */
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
    uint64_t retried_ms;
    uint64_t unreached_ms; /* since when some leader does not answer; 0: all do */
    struct job job;
    bool poked; /* atomic */
};

static inline const char *nodes_seed_separators(const struct nodes *m)
{
    return m->cfg.of_gateway ? "" : ", ";
}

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
/* The row's node has answered there, and still does. On other threads than the refresh thread: while they have a
 * reference to it. */
bool node_works(const struct node *n);
bool node_trusted(const struct node *n);
unsigned nodes_used(const struct nodes *m);
/* The slot of a node that is routed to. */
uint32_t nodes_slot_of(const struct nodes *m, uint64_t id);
void nodes_poke(struct nodes *m);

/* --- nodes_unreached.c --- */
void nodes_unreached_publish(struct nodes *m, uint64_t now_ms);

/* --- nodes_answer.c --- */
void nodes_absorb(struct nodes *m, struct node *n, struct slice answer, struct arena *arena);

/* --- nodes_map.c --- */
/* authority: the row is known to be the latest. nodes_rows_absorbed follows. */
void nodes_row_absorb(struct nodes *m, const Pb__NodeRow *row, bool authority);
void nodes_rows_absorbed(struct nodes *m);
void nodes_states_absorb(struct nodes *m, const Pb__ReadMapResult *map);
void nodes_leader_absorb(struct nodes *m, uint32_t shard, uint64_t term, uint64_t leader);
/* n: with the directory. */
void nodes_shards_grow(struct nodes *m, uint64_t n);
/* Routes each shard to the slot that its leader has now, if slots have changed. */
void nodes_route_shards(struct nodes *m);

/* --- nodes_changes.c --- */
/* Packs the request of the node's next probe. */
struct slice nodes_changes_request(struct nodes *m, struct node *n, uint64_t now_ms, uint8_t out[NODES_REQUEST_BYTES]);
void nodes_changes_absorb(struct nodes *m, struct node *n, const Pb__ReadMapResult *map);
/* Takes those rows again that could not be used, or whose names do not lead to their nodes. */
void nodes_changes_retry(struct nodes *m);

/* --- nodes_choice.c --- */
/* Chooses m->cluster from what the nodes have said, or finds that it has been replaced. The time never goes back. */
void nodes_choose(struct nodes *m, uint64_t now_ms);

/* --- nodes_ip.c --- */
/* Opens a slot at the IP address of the row's node, if the row's own slot does not work. */
void nodes_ip_absorb(struct nodes *m, struct node *named, const Pb__NodeRow *row, uint64_t now_ms);
/* For a live slot of an IP address: lists it, or takes it off the list, or retires it. */
void nodes_ip_rotate(struct node *n);

/* --- nodes_refresh.c --- */
MUST_CHECK enum err nodes_refresh_start(struct nodes *m);
