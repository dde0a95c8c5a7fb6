/* The map of the cluster, and the way of a call through it: which node leads a shard, which of the others to ask when
 * that one is gone, and when a call that waits should wait no longer (deploy/docs/CLUSTER.md, "Requests").
 *
 * Seeds are asked for the map; it names the nodes. A thread asks one node a second for the map's changes, and the next
 * at once when poked (at most every 50 ms). For each shard the highest term wins. Without a node table (one node) calls
 * go to the seeds themselves. A node whose answer to a call is late is asked whether it is there. If it leaves a
 * question for 2 s unanswered its circuit is opened: it is asked last, and calls that wait for it are taken back, until
 * it answers.
 *
 * Calls go only to a node that has answered for our cluster (nodes_choice.c) since its link came up, and by its IP
 * address where its name fails (nodes_ip.c).
 *
 * Threads: routing from any, without locks. A node's client is closed only when it has left the table and nobody holds
 * it. nodes_close: when no call is under way any more. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/rpc/client.h"

/* Slots, numbered from 0: one for each seed and each of 1,024 nodes, and one for each node's IP address. */
#define NODES_MAX 2304
#define NODES_TRIED_MAX 24

struct nodes;

/* Called on the refresh thread or the transport's: they must only record the event. Events of a slot come between
 * on_source true and false. */
struct nodes_ops {
    void (*on_source)(void *user, unsigned slot, bool open);
    void (*on_hint)(void *user, unsigned slot, const struct rpc_hint *h);
    void (*on_link)(void *user, unsigned slot, bool up);
    void (*on_leader)(void *user, struct shard_id shard); /* another node leads it */
};

struct nodes_config {
    const char *seeds;         /* RPC urls, separated by commas */
    const char *events_url;    /* for a node whose row names none */
    uint32_t inflight_max;     /* of each node */
    const struct rpc_tls *tls; /* for tcp urls, outlives the map; NULL: plain */
    const struct nodes_ops *ops;
    void *user;
    bool of_gateway; /* `seeds` is one url, whatever it contains; there are no events, `ops` or log lines */
};

MUST_CHECK enum err nodes_open(const struct nodes_config *cfg, struct nodes **out, struct buf *why);
void nodes_close(struct nodes *m);
/* Some node answers and knows who leads the directory. */
bool nodes_ready(const struct nodes *m);
/* The seeds are another cluster by now, as after a restore. Only a new process can follow it. */
bool nodes_replaced(const struct nodes *m);
/* The cluster's (proto/cluster/level.h), as the last answer said; 0: not known yet. It never falls. */
uint8_t nodes_level(const struct nodes *m);
/* As DirectoryFacts.suspensions, the highest that a node has said. */
uint64_t nodes_suspensions(const struct nodes *m);
/* No node that calls go to has said that its program knows less than this level. */
bool nodes_know(const struct nodes *m, uint8_t level);
/* The cluster seems to be new, and is about to leave its first level. True until a few seconds after the first answer.
 */
bool nodes_level_due(const struct nodes *m);
/* Shards in the map, the directory included; 0: no node has answered yet. The number only grows. */
uint32_t nodes_shards(const struct nodes *m);
/* Account shards with which the cluster began, for keys that must stay in their shard. 0: no node has answered yet. */
uint32_t nodes_first_shards(const struct nodes *m);
/* Whether a backup is being restored into the cluster. That takes longer than any call can wait. */
bool nodes_restoring(const struct nodes *m);
/* How far this machine's clock is ahead of the cluster's time, as a node told it within the last seconds: storage
 * refuses requests that were issued at another. 0 within a second, and until a node has answered. */
int64_t nodes_clock_ahead_ms(const struct nodes *m);
/* Of the leadership that is known; 0: none yet. */
uint64_t nodes_term(const struct nodes *m, struct shard_id shard);
#define SLOT_NONE UINT32_MAX
/* Of the shard's leader; SLOT_NONE: nobody knows it. */
uint32_t nodes_leader_slot(const struct nodes *m, struct shard_id shard);
/* The node that leads the shard, if it answers and its program knows this level; else 0. */
uint64_t nodes_leader(const struct nodes *m, struct shard_id shard, uint8_t level);
/* The next of the directory's replicas that do not lead it, and answer its reads; 0: there is none. */
uint64_t nodes_directory_follower(struct nodes *m);
/* The slot's node may know of new leaders: it is asked soon. */
void nodes_refresh_soon(struct nodes *m, unsigned slot);

/* The way of one call; begins with only the shard set. */
struct node_route {
    struct shard_id shard;
    uint16_t tried[NODES_TRIED_MAX]; /* slots that have failed in this round */
    unsigned n_tried;
    bool strayed;    /* this round has taken a node that is not known to hold the shard */
    unsigned hint;   /* slot + 1 to try first; 0: none */
    unsigned hops;   /* hints followed since the last pause */
    uint64_t term;   /* of the shard, when the node was taken */
    uint32_t leader; /* its leader's slot at that time */
    unsigned slot;   /* the node taken, until nodes_give */
    bool doubtful;   /* its circuit was open already */
    struct rpc_client *client;
};

/* Picks a node: the hinted one, the leader, the shard's other replicas, any other that is up and answers, then those
 * whose circuit is open. ERR_UNAVAILABLE: none is left; the next one begins a new round. */
MUST_CHECK enum err nodes_take(struct nodes *m, struct node_route *r);
/* The nodes that calls are routed to. Returns their number. */
size_t nodes_ids(const struct nodes *m, uint64_t out[NODES_MAX]);
/* Takes this one, for a call about no shard. ERR_NOTFOUND: it is not among them. ERR_UNAVAILABLE: no link. */
MUST_CHECK enum err nodes_take_node(struct nodes *m, uint64_t id, struct node_route *r);
void nodes_give(struct nodes *m, struct node_route *r);
/* After an attempt failed with e (and the reply's hint): true: try again at once, false: after a pause. */
bool nodes_failed(struct nodes *m, struct node_route *r, enum err e, uint64_t hint);
/* The taken node's answer is late: it is asked whether it is there. */
void nodes_suspect(struct nodes *m, const struct node_route *r);
/* Whether there is no other node that a call could turn to: nothing to watch while it waits. */
bool nodes_alone(const struct nodes *m);
/* True when it is no use to wait for the taken node: it has stopped answering or left, or another one leads the shard.
 */
bool nodes_lost(const struct nodes *m, const struct node_route *r);
