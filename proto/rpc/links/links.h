/* Links between the storage nodes of a cluster (deploy/docs/CLUSTER.md, "Links"): frames, in two lanes. A frame travels
 * on the connection that its sender dialed; the side that accepted sends nothing but the greeting. So two nodes have
 * up to two connections each way, and each begins with a hello (hello.h). A lane is dialed when it is used, and closed
 * when it has long been unused (dialer.h).
 *
 * A frame is lost if its connection ends before the frame has arrived, and the sender is not told. Frames that arrive
 * do so once, and those of one connection in order. When a node dials again, its newer connection ends the older one,
 * from which nothing more comes.
 *
 * A receiver holds at most 4 MiB of frames of a peer and lane; then it stops reading there until some are released. If
 * the peer accepts nothing that we send for silence_ms, the connection is given up, whether the peer is dead or slow.
 *
 * While a node's name does not lead to it, it is also dialed at the IP address that its own connections come from.
 *
 * Threads: every function from any thread; open, stop and close from one. Callbacks run on I/O threads: they must only
 * hand over, and not call stop or close. */
#pragma once

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/base/queue.h"
#include "proto/rpc/transport/address.h"

struct rpc_links;
struct rpc_links_in;
struct rpc_tls; /* tls.h */

enum rpc_lane { RPC_LANE_CONTROL, RPC_LANE_BULK, RPC_LANES };

#define RPC_LINKS_NODES_MAX 2048
#define RPC_LINKS_FRAME_BYTES_MAX (512 * 1024)

struct rpc_links_frame {
    struct queue_node node; /* for the receiver's queues */
    struct node_id from;
    enum rpc_lane lane;
    struct slice bytes; /* valid until it is released */
    /* internal */
    struct rpc_links *links;
    struct rpc_links_in *in;
    void *msg;
};

struct rpc_links_config {
    const char *listen_url; /* tcp://host:port */
    const char *address;    /* where others can dial us, for our hello; at most 255 bytes; NULL: they know it */
    struct u128 cluster;
    struct node_id self;
    const struct rpc_tls *tls; /* outlives the links; NULL: plain */
    /* Time limit for TLS, greeting and hello of a new connection, and for a peer that accepts nothing that we send. 0:
     * 5,000. */
    uint32_t silence_ms;
    uint32_t idle_ms; /* rpc_dialer_config */
    /* The time of this start in milliseconds. It must be later than that of the last start, also when this machine's
     * clock was set back, since peers accept only newer connections. 0: the wall clock. */
    uint64_t started_ms;
    void *user;
    /* f is the callee's until rpc_links_release. */
    void (*on_frame)(void *user, struct rpc_links_frame *f);
    /* The control connection that we dialed came up or went down. A peer that turns us away is up for a moment. One
     * that is closed as unused does not count as down. May be NULL. */
    void (*on_peer)(void *user, struct node_id peer, bool up);
    /* In order with on_frame. Not resumed: the control connection that the peer dialed has ended, or a new one is the
     * first of its process. Resumed: the process that dialed the last one has dialed again. May be NULL. */
    void (*on_sender)(void *user, struct node_id peer, bool resumed);
};

/* ERR_INVAL (an address), ERR_EXISTS (the port is taken), ERR_IO, ERR_NOMEM; why has the reason. The strings are
 * copied. Connections that are refused are logged, at most one a second. */
MUST_CHECK enum err rpc_links_open(const struct rpc_links_config *cfg, struct rpc_links **out, struct buf *why);
/* Ends all connections; no callback runs after it returns. Frames may still be released. */
void rpc_links_stop(struct rpc_links *l);
/* Stops if need be. All frames must have been released. */
void rpc_links_close(struct rpc_links *l);

/* Frees the frame and its share of the sender's window. */
void rpc_links_release(struct rpc_links_frame *f);

/* The node is at this address from now on; NULL: it is not dialed. A node that is not named here is dialed at the
 * address in its hello, once it has dialed us. ERR_INVAL (ourselves, not an address), ERR_LIMIT (RPC_LINKS_NODES_MAX),
 * ERR_CLOSED (stopped), ERR_NOMEM. Does not wait. */
MUST_CHECK enum err rpc_links_peer(struct rpc_links *l, struct node_id node, const char *address);

/* Copies; never blocks. FIFO of one thread in one lane. ERR_NOTFOUND: an unknown node; ERR_CLOSED: the lane is down;
 * ERR_OVERLOAD: 4 MiB wait already; ERR_LIMIT: more than RPC_LINKS_FRAME_BYTES_MAX; ERR_NOMEM. */
MUST_CHECK enum err rpc_links_send(struct rpc_links *l, struct node_id to, enum rpc_lane lane, struct slice bytes);

/* Whether the control connection that we dialed is up. Asking counts as a use of it. */
bool rpc_links_is_up(struct rpc_links *l, struct node_id node);
/* Whether that connection is in use, and has failed. Asking does not count. */
bool rpc_links_is_down(struct rpc_links *l, struct node_id node);

/* Where the node's control connection comes from; empty without one. */
struct rpc_ip rpc_links_heard_ip(struct rpc_links *l, struct node_id node);
/* Another node hears it from there. That address is tried unless we hear it ourselves. */
void rpc_links_suggest_ip(struct rpc_links *l, struct node_id node, const struct rpc_ip *ip);
/* Where the node has accepted our control connection; empty if that is down, or was dialed by name. */
struct rpc_ip rpc_links_dialed_ip(struct rpc_links *l, struct node_id node);
