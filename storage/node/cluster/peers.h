/* This module carries Raft traffic between nodes. It collects the outgoing messages of all local replicas into one
 * batch (a bundle) per node and lane, so that bulk traffic is kept apart, and sends the bundles over the peer links
 * (deploy/docs/CLUSTER.md, Links). It also carries the pings and replies that confirm leadership for reads, which
 * bypass the writer thread (deploy/docs/CLUSTER.md, Reads).
 *
 * Guarantees: Outgoing messages are copied, and sending never waits for the other node. A bundle's
 * rollback-detection header (stamps.h) is checked before the replicas receive its messages.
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
    /* Receives Raft messages, which are to be passed to the replication layer (struct volume). The callee must call
     * r->release before peers_free is called. */
    void (*message)(void *ctx, struct repl_received *r);
    /* Receives a ping with which a leader confirms its leadership for linearizable reads, or the reply to such a
     * ping. `frame` is valid only during the call. */
    void (*read_frame)(void *ctx, struct node_id from, struct slice frame);
};

/* Creates the transport for Raft traffic without opening any connection. Creating, opening, stopping and freeing are
 * separate steps, because this object must outlive the replication layer (struct volume). That layer sends its
 * messages through this object, and may keep received frames until volume_close. */
MUST_CHECK enum err peers_new(const struct node_common *n, struct peers **out);
/* Starts listening on cfg->peer_listen, and opens the links to other nodes. If cfg->peer_listen is not set, the node
 * runs alone: no link is opened, and everything that is sent is dropped. */
MUST_CHECK enum err peers_open(struct peers *p, const struct node_config *cfg, struct node_table *table,
                               const struct peers_receiver *to, struct buf *why);
/* Stops the links, so that no more frames are sent or received. `p` may be NULL. */
void peers_stop(struct peers *p);
void peers_free(struct peers *p);

/* These are the send and flush callbacks of the replication layer (struct volume), and run on the writer thread.
 * peers_send adds a Raft message to the outgoing batch for the node `to`, and peers_flush sends all batches. `peers`
 * points to a struct peers. */
void peers_send(void *peers, struct node_id to, bool bulk, struct slice message);
void peers_flush(void *peers);

/* Saves a new stamp and sends it to the peers, at intervals that grow to 10 s. The stamp is an increasing number by
 * which a node detects that its data directory was rolled back (stamps.h). The cluster thread calls this function
 * once per second. */
void peers_stamp(struct peers *p, uint64_t now_ms);

/* --- Any thread may call the following functions. --- */

/* Immediately sends a ping that confirms leadership for linearizable reads, or the reply to such a ping. The frame
 * is either copied or dropped, and the call never blocks. */
void peers_send_read_frame(struct peers *p, struct node_id to, struct slice frame);
/* Updates the addresses of the connections to other nodes from the node table, if the table has changed. */
void peers_follow_table(struct peers *p);
/* Returns whether this node's connection to the node `id` is up. As a side effect, the call starts connecting to
 * that node if the connection is not currently in use. */
bool peers_is_up(struct peers *p, struct node_id id);
/* Returns true if this node needs a connection to the node `id` and that connection has failed, or if this node runs
 * without any peer connections. Unlike peers_is_up, the call never opens a connection. */
bool peers_is_down(struct peers *p, struct node_id id);
/* Returns the IP address from which the node `id` is connected to this node, or an empty address if it is not
 * connected. */
struct rpc_ip peers_heard_ip(struct peers *p, struct node_id id);
/* Suggests `ip`, an address at which a third node sees the node `id`, for connecting to the node `id`. The
 * suggestion is ignored while the node `id` has its own connection to this node. */
void peers_suggest_ip(struct peers *p, struct node_id id, const struct rpc_ip *ip);
/* Returns the IP address at which the node `id` accepted this node's connection. The address is empty if the
 * connection is down or was made by host name. */
struct rpc_ip peers_dialed_ip(struct peers *p, struct node_id id);
