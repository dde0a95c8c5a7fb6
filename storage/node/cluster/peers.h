/* This module carries Raft traffic between nodes. It collects the volume's outgoing messages into one bundle per
 * node and lane, and sends the bundles over the peer links (deploy/docs/CLUSTER.md, Links). It also carries the
 * pings and replies that confirm leadership for reads, which bypass the volume (deploy/docs/CLUSTER.md, Reads).
 *
 * Guarantees: Outgoing messages are copied, and sending never waits for the other node. A bundle's rollback stamps
 * (stamps.h) are checked before the volume receives its messages.
 *
 * Threads: Only the writer thread may call peers_send and peers_flush. Incoming frames are delivered on the links'
 * threads.
 *
 * Failures: Delivery is not guaranteed. A frame for a node that is down or slow is dropped and counted, and Raft
 * retransmits what is needed. Frames of an unknown type are ignored. */
#pragma once

#include "proto/rpc/transport/address.h"
#include "storage/node/local/node_common.h"

struct node_config;
struct node_table;
struct peers;

/* Callbacks for incoming frames. They run on the links' threads. */
struct peers_receiver {
    void *ctx;
    /* Receives messages for the volume. The receiver must call r->release before peers_free is called. */
    void (*message)(void *ctx, struct repl_received *r);
    /* Receives a leadership ping or the reply to one. `frame` is valid only during the call. */
    void (*read_frame)(void *ctx, struct node_id from, struct slice frame);
};

/* Creates the object without opening any link. Creating, opening, stopping and freeing are separate steps, because
 * the volume sends through this object and releases received frames only when it is closed. */
MUST_CHECK enum err peers_new(const struct node_common *n, struct peers **out);
/* Starts listening on cfg->peer_listen, and opens the links to other nodes. If cfg->peer_listen is not set, the node
 * runs alone: no link is opened, and everything that is sent is dropped. */
MUST_CHECK enum err peers_open(struct peers *p, const struct node_config *cfg, struct node_table *table,
                               const struct peers_receiver *to, struct buf *why);
/* Stops the links, so that no more frames are sent or received. `p` may be NULL. */
void peers_stop(struct peers *p);
void peers_free(struct peers *p);

/* These are the volume's send and flush callbacks, and run on the writer thread. peers_send adds a message to the
 * bundle for the node `to`, and peers_flush sends all bundles. `peers` points to a struct peers. */
void peers_send(void *peers, struct node_id to, bool bulk, struct slice message);
void peers_flush(void *peers);

/* Saves a new rollback stamp (stamps.h) and sends it to the peers, at intervals that grow to 10 s. The cluster
 * thread calls it once per second. */
void peers_stamp(struct peers *p, uint64_t now_ms);

/* --- Any thread may call the following functions. --- */

/* Sends a leadership ping or its reply immediately. The frame is either copied or dropped, and the call never
 * blocks. */
void peers_send_read_frame(struct peers *p, struct node_id to, struct slice frame);
/* Updates the links' addresses from the node table, if the table has changed. */
void peers_follow_table(struct peers *p);
/* Returns whether this node's connection to the node `id` is up. Asking opens the connection if it is not in use. */
bool peers_is_up(struct peers *p, struct node_id id);
/* Returns whether the connection to the node `id` is in use and has failed, or this node has no links at all. Asking
 * does not open a connection. */
bool peers_is_down(struct peers *p, struct node_id id);
/* Returns the IP address from which the node `id` is connected to this node, or an empty address if it is not
 * connected. */
struct rpc_ip peers_heard_ip(struct peers *p, struct node_id id);
/* Suggests an IP address at which a third node sees the node `id`. The address is tried unless that node is
 * connected to this one. */
void peers_suggest_ip(struct peers *p, struct node_id id, const struct rpc_ip *ip);
/* Returns the IP address at which the node `id` accepted this node's connection. The address is empty if the
 * connection is down or was made by host name. */
struct rpc_ip peers_dialed_ip(struct peers *p, struct node_id id);
