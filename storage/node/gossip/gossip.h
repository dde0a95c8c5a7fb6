/* This module implements the gossip protocol (README.md). By polling a few neighbours, a node learns what all nodes
 * know: the leader of each shard, the members' health, and the cluster's tables. The caller supplies the time, the
 * replies and the node's own observations, and sends the requests that the module produces.
 *
 * Guarantees: A leader with a higher term, a health record with a higher sequence number, and tables with a higher
 * version replace older ones. At most one request to each node is outstanding, and tables are fetched from one node
 * at a time.
 *
 * Threads: The module does no I/O and has no lock. The caller must serialize all calls, and must also lock the
 * node's tables while it passes them as `have`.
 *
 * Failures: The caller reports a failed request through gossip_take. A neighbour counts as down after 5 s without a
 * reply, or after 2 s if its link is down too. The state is kept only in memory, and is learned again after a
 * restart. */
#pragma once

#include "proto/base/id.h"
#include "proto/cluster/tables.h"
#include "proto/rpc/transport/address.h"
#include "proto/schema/read.pb-c.h"

/* Number of responsive neighbours that a node polls. Neighbours that do not answer are polled in addition to these. */
#define GOSSIP_NEIGHBOURS 6
#define GOSSIP_ADDRESS_BYTES 256
/* A node's clock counts as wrong if it differs by more than this from the cluster's time, which is the median of the
 * members' clocks. */
#define CONDITION_CLOCK_MS 5000

struct gossip;

struct gossip_config {
    struct node_id self;
    uint64_t run; /* A random, nonzero number that distinguishes this process from earlier runs of the node. */
    /* Sequence number of the first health record that this process gossips about its node. It should be higher than
     * the numbers that the node used before its restart, but the protocol recovers if it is not. */
    uint64_t sequence;
    uint8_t level; /* The highest feature level that this program supports. */
    uint32_t shards_max;
    /* Size limit for the gossiped changes in one reply. It also applies, separately, to the rows of the node and
     * shard tables in one reply. 0 selects a size that fits into an RPC frame. */
    size_t page_bytes;
};

MUST_CHECK enum err gossip_new(const struct gossip_config *cfg, struct gossip **out);
void gossip_free(struct gossip *x);

/* --- The node's own observations --- */

struct gossip_row {
    struct node_id id;
    bool removed;
    bool claimed;
    bool callable; /* True if the node has an RPC address. */
};

struct gossip_table {
    const struct gossip_row *rows; /* The array is sorted by node id, in ascending order. */
    size_t n;
    /* True if some members may run an older version of Pillarbox. Every node then polls every other node. */
    bool older_programs;
    const char *own_rpc;
};

/* Updates the list of members from the node table. If it returns ERR_NOMEM, the caller must call it again. */
MUST_CHECK enum err gossip_set_table(struct gossip *x, const struct gossip_table *table, uint64_t now_ms);
/* Records the leader and the term that this node's replica of `shard` knows. Both are 0 if the node has no replica. */
void gossip_see_leader(struct gossip *x, struct shard_id shard, struct node_id leader, uint64_t term);

struct gossip_view {
    bool full;                /* True if this node's disk is full. */
    Pb__ReplicaHealth damage; /* The health of this node's most badly damaged replica. */
    /* Called for each neighbour. Returns whether this node's link to `node` is up, and sets *out_ip to the address
     * from which that node connects. */
    bool (*link)(void *ctx, struct node_id node, struct rpc_ip *out_ip);
    void *ctx;
};

/* Re-evaluates the members' health, chooses the neighbours (the nodes that this node polls), and schedules a gossip
 * request to each of them. Call it once per second. */
void gossip_tick(struct gossip *x, const struct gossip_view *view, uint64_t now_ms);

/* --- Sending requests --- */

/* A gossip request to send. It contains pointers to its own members, so it must not be copied or moved. */
struct gossip_request {
    struct node_id to;
    /* If it is not empty, the RPC address that the node `to` has reported for itself. */
    char to_rpc[GOSSIP_ADDRESS_BYTES];
    Pb__ReadMap map;
    Pb__MapSince since;
    Pb__TablesAsk tables;
    char own_rpc[GOSSIP_ADDRESS_BYTES];
};

/* Fills `out` with the next request that is due, or returns false if there is none. The caller must call gossip_take
 * exactly once for each request, even if the request fails. */
bool gossip_next(struct gossip *x, const struct tables *have, struct gossip_request *out);

struct gossip_reply {
    struct node_id from;
    /* The decoded reply, or NULL if the call failed or a different node answered. */
    const Pb__ReadMapResult *map;
    uint64_t took_ms;
    uint64_t now_ms;  /* When the reply arrived, on the monotonic clock. */
    uint64_t wall_ms; /* When the reply arrived, on this machine's wall clock. */
};

/* Processes the reply to a request from gossip_next, or its failure. More requests may be due afterwards. */
void gossip_take(struct gossip *x, struct tables *have, const struct gossip_reply *reply);
/* If newer node and shard tables have been fetched completely from another node, moves them to *out and returns
 * true. The caller then passes them to tables_advance. Returns false if there are no such tables. */
bool gossip_fetched(struct gossip *x, struct tables *out, uint64_t *out_version);
/* Schedules an immediate request for the node and shard tables of the node `from`, whose copy is probably newer than
 * this node's. */
void gossip_expect_tables(struct gossip *x, struct node_id from);

/* --- Answering requests --- */

/* Builds the reply to another node's gossip request `since`. Sets out->changes, out->states and out->clock_ms,
 * allocating from `arena`. Returns ERR_NOMEM if the arena is exhausted. */
MUST_CHECK enum err gossip_answer(struct gossip *x, const struct tables *have, const Pb__MapSince *since,
                                  struct arena *arena, Pb__ReadMapResult *out);
/* Sets out->states to the states of all members, and sets out->clock_ms, allocating from `arena`. Returns ERR_NOMEM
 * if the arena is exhausted. */
MUST_CHECK enum err gossip_states(const struct gossip *x, struct arena *arena, Pb__ReadMapResult *out);

/* --- Querying the gossip state --- */

/* The health of one cluster member, as this node sees it. */
struct condition {
    struct node_id node;
    /* True if the node counts as down. A node that this node polls directly is down if it does not answer. Any other
     * node is down if no reachable node gets answers from it. */
    bool down;
    /* True if the node is reachable: it answers this node's polls, or those of another reachable node. */
    bool reached;
    bool misses_us; /* True if this node polls the member directly, and the member reports this node as down. */
    bool full;
    bool clock_compared; /* True if this node has itself compared the member's clock with the cluster's time. */
    bool clock_off;      /* True if the node's clock is wrong. */
    /* True if the node should not lead shards, because it has or recently had a full disk or a wrong clock. */
    bool ailing;
    Pb__ReplicaHealth damage; /* The health of the node's most badly damaged replica. */
    int64_t clock_ms;         /* How far the node's clock is ahead of the cluster's time, or 0 if that is unknown. */
    struct rpc_ip ip;         /* The IP address from which the node connects, as seen by this node or by another one. */
};

/* Returns the health of `node`. All flags are false if it is not a member. */
struct condition gossip_condition(const struct gossip *x, struct node_id node);
/* Copies the health of up to `max` members, including this node, to `out` in ascending order of id. Returns the
 * number copied. */
size_t gossip_conditions(const struct gossip *x, struct condition *out, size_t max);
/* Returns whether this node polls every other member, so that it observes each member's health directly. */
bool gossip_asks_all(const struct gossip *x);
/* Returns the shard's leader in the highest term that gossip has reported, and sets *out_term to that term. Returns
 * 0 if that leader has stepped down, was removed or is unreachable. */
struct node_id gossip_leader(const struct gossip *x, struct shard_id shard, uint64_t *out_term);
/* Returns the highest feature level that the program on `node` supports, or 0 if that node has not been heard from
 * recently. */
uint8_t gossip_level(const struct gossip *x, struct node_id node, uint64_t now_ms);

/* Computes the cluster's time from the offsets of `n` clocks relative to any one of them, and sorts ahead_ms in
 * place. Returns true, with the median offset in *out_ms, if at least two clocks and more than half of all are
 * within CONDITION_CLOCK_MS of the median. */
bool conditions_time(int64_t *ahead_ms, size_t n, int64_t *out_ms);
