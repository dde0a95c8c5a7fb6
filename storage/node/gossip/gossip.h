/* The gossip protocol. A node learns from a few neighbours what all nodes know: who leads which shard, the members'
 * health, and the cluster's tables (README.md). Pure: times, answers and what the node sees itself go in; requests and
 * answers come out. The caller does the locking, also of `have`, the node's tables. */
#pragma once

#include "proto/base/id.h"
#include "proto/cluster/tables.h"
#include "proto/rpc/transport/address.h"
#include "proto/schema/read.pb-c.h"

#define GOSSIP_NEIGHBOURS 6 /* that answer; those that do not are asked besides */
#define GOSSIP_ADDRESS_BYTES 256
#define CONDITION_CLOCK_MS 5000

struct gossip;

struct gossip_config {
    struct node_id self;
    uint64_t run;      /* random, not 0: tells this process from earlier ones */
    uint64_t sequence; /* of the first health record. Should be above those of earlier processes, but need not be */
    uint8_t level;     /* that the program knows */
    uint32_t shards_max;
    size_t page_bytes; /* of changes, and of tables, in one answer; 0: what fits a frame */
};

MUST_CHECK enum err gossip_new(const struct gossip_config *cfg, struct gossip **out);
void gossip_free(struct gossip *x);

/* --- what the node sees itself --- */

struct gossip_row {
    struct node_id id;
    bool removed;
    bool claimed;
    bool callable; /* it has an RPC address */
};

struct gossip_table {
    const struct gossip_row *rows; /* ascending by id */
    size_t n;
    bool older_programs; /* may be among the members: then every node asks every other */
    const char *own_rpc;
};

/* After ERR_NOMEM it must be called again. */
MUST_CHECK enum err gossip_set_table(struct gossip *x, const struct gossip_table *table, uint64_t now_ms);
/* What this node's replica knows; both 0 without a replica. */
void gossip_see_leader(struct gossip *x, struct shard_id shard, struct node_id leader, uint64_t term);

struct gossip_view {
    bool full;                /* this node's disk */
    Pb__ReplicaHealth damage; /* of its worst replica */
    /* Asked of each neighbour: whether our link to it is up, and where its link comes from. */
    bool (*link)(void *ctx, struct node_id node, struct rpc_ip *out_ip);
    void *ctx;
};

/* Once a second: checks the members anew, chooses the neighbours, and makes a request to each of them due. */
void gossip_tick(struct gossip *x, const struct gossip_view *view, uint64_t now_ms);

/* --- asking --- */

/* It points into itself. */
struct gossip_request {
    struct node_id to;
    char to_rpc[GOSSIP_ADDRESS_BYTES]; /* not empty: the node has said that it is there */
    Pb__ReadMap map;
    Pb__MapSince since;
    Pb__TablesAsk tables;
    char own_rpc[GOSSIP_ADDRESS_BYTES];
};

/* The next request that is due; false: none is. Each ends with one gossip_take. */
bool gossip_next(struct gossip *x, const struct tables *have, struct gossip_request *out);

struct gossip_reply {
    struct node_id from;
    const Pb__ReadMapResult *map; /* NULL: the call has failed, or another node has answered */
    uint64_t took_ms;
    uint64_t now_ms;  /* when it came, by the monotonic clock, */
    uint64_t wall_ms; /* and by this machine's */
};

/* Further requests may be due afterwards. */
void gossip_take(struct gossip *x, struct tables *have, const struct gossip_reply *reply);
/* Hands over newer tables that have come whole, for tables_advance. False: there are none. */
bool gossip_fetched(struct gossip *x, struct tables *out, uint64_t *out_version);
/* The node probably has newer tables: it is asked for them at once. */
void gossip_expect_tables(struct gossip *x, struct node_id from);

/* --- answering --- */

/* Sets `changes`, `states` and `clock_ms`, in the arena. ERR_NOMEM. */
MUST_CHECK enum err gossip_answer(struct gossip *x, const struct tables *have, const Pb__MapSince *since,
                                  struct arena *arena, Pb__ReadMapResult *out);
/* Sets `states`, those of all members, and `clock_ms`, in the arena. ERR_NOMEM. */
MUST_CHECK enum err gossip_states(const struct gossip *x, struct arena *arena, Pb__ReadMapResult *out);

/* --- what is known --- */

struct condition {
    struct node_id node;
    bool down;      /* a neighbour does not answer this node; any other answers nobody whom this node hears of */
    bool reached;   /* it answers this node, or one that is reached */
    bool misses_us; /* a neighbour says that this node is down */
    bool full;
    bool clock_compared; /* with the cluster's time, by this node */
    bool clock_off;
    bool ailing;
    Pb__ReplicaHealth damage; /* of its worst replica */
    int64_t clock_ms;         /* ahead of the cluster's time; 0: not known */
    struct rpc_ip ip;         /* where its link comes from, to this node or to another */
};

/* All false for a node that is no member. */
struct condition gossip_condition(const struct gossip *x, struct node_id node);
/* Copies up to max members, ascending by id, this node included; returns how many. */
size_t gossip_conditions(const struct gossip *x, struct condition *out, size_t max);
/* Whether this node asks all others, so that each condition is its own observation. */
bool gossip_asks_all(const struct gossip *x);
/* The leader of the highest term that was heard of; 0 if that has given up or is not reached. */
struct node_id gossip_leader(const struct gossip *x, struct shard_id shard, uint64_t *out_term);
/* The level that a member's program knows; 0: it has not been heard lately. */
uint8_t gossip_level(const struct gossip *x, struct node_id node, uint64_t now_ms);

/* ahead_ms has by how much each of n clocks is ahead of one of them, and gets sorted. *out_ms is the middle one, if
 * most clocks agree with it. False: they do not. */
bool conditions_time(int64_t *ahead_ms, size_t n, int64_t *out_ms);
