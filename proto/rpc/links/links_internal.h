/* Shared by the files of links: the table of nodes and what we dial (links.c), what we accept (links_in.c), and dialing
 * by IP address (links_ip.c). */
#pragma once

#include <pthread.h>

#include "proto/base/list.h"
#include "proto/rpc/links/hello.h"
#include "proto/rpc/links/links.h"
#include "proto/rpc/transport/dialer.h"
#include "proto/rpc/transport/refusal.h"

/* Room for 65,536 connections a millisecond before an epoch could meet that of a restart. */
#define LINKS_EPOCH_SHIFT 16
#define LINKS_PLACE_HINTS 4096
#define LINKS_WINDOW_BYTES ((size_t)4 * 1024 * 1024)

struct links_accepted;
struct links_node;

/* A lane that we dial. */
struct links_out {
    struct links_node *node;
    enum rpc_lane lane;
    struct rpc_dial *dial; /* NULL once the links have stopped */
    /* under the links' mutex */
    struct rpc_ip dialed_ip;   /* in place of the node's name; empty: the name is dialed */
    uint64_t failing_since_ms; /* since when that is dialed in vain */
    bool ip_is_fresh;          /* the node was heard of since its IP address was last tried */

    struct node_id to; /* the dialer's thread: whom the connection has greeted */
    pthread_mutex_t
        mutex; /* held while `dial` is used without the links' mutex, and while it or the node's id changes */
};

/* A lane that the node dials. All under the links' mutex. */
struct rpc_links_in {
    struct links_accepted *conn; /* NULL: none that said hello */
    uint64_t epoch;              /* the newest that was seen; until forget_ms (monotonic) ... */
    uint64_t forget_ms;          /* ... a new connection must have a higher one */
    size_t unreleased;           /* bytes of frames that were delivered and not released, of earlier connections too */
    bool paused;
};

struct links_node {
    struct rpc_links *links;
    uint64_t id; /* atomic; a place is given to another node only when nothing of the old one is left */
    struct links_out out[RPC_LANES];
    /* under the links' mutex */
    struct rpc_links_in in[RPC_LANES];
    bool told; /* the address comes from rpc_links_peer, not from a hello */
    char address[RPC_HELLO_ADDRESS_BYTES_MAX + 1];
    struct rpc_ip ip; /* where it was last heard from, by us or by another node */
};

struct rpc_links {
    struct rpc_links_config cfg; /* strings: our copies */
    uint64_t epoch;              /* atomic: of the latest connection that we dialed */
    bool stopping;               /* atomic; set under the mutex */
    bool stopped;

    struct rpc_dialer *dialer;
    struct links_node *nodes[RPC_LINKS_NODES_MAX]; /* kept until the links close */
    uint16_t place_hints[LINKS_PLACE_HINTS];       /* atomic; by the id's low bits: where it was last found */
    uint32_t n_nodes;                              /* atomic */
    pthread_mutex_t mutex;                         /* guards adding nodes, and the fields above that say so */

    /* accepting: the I/O thread's (links_in.c) */
    struct rpc_poller poller;
    pthread_t io;
    bool io_running;
    int listen_fd;
    bool starved;
    struct list accepted;
    uint32_t n_closed;       /* and not freed yet */
    uint32_t n_unidentified; /* no hello yet */
    struct rpc_refusal refusal;
};

/* NULL: unknown. Without a lock. */
static inline struct links_node *links_find(struct rpc_links *l, struct node_id id)
{
    uint16_t *hint = &l->place_hints[id.v % LINKS_PLACE_HINTS];
    const uint32_t first = __atomic_load_n(hint, __ATOMIC_ACQUIRE);
    const uint32_t n = __atomic_load_n(&l->n_nodes, __ATOMIC_ACQUIRE);
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t at = (first + i) % n;
        if (__atomic_load_n(&l->nodes[at]->id, __ATOMIC_ACQUIRE) != id.v) {
            continue;
        }
        if (at != first) {
            __atomic_store_n(hint, (uint16_t)at, __ATOMIC_RELEASE);
        }
        return l->nodes[at];
    }
    return NULL;
}

/* With the mutex held. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err links_find_or_add(struct rpc_links *l, struct node_id id, struct links_node **out);
/* What a hello may announce. */
bool links_address_ok(const char *url);
/* With the mutex held. NULL: no longer. ERR_NOMEM, ERR_IO: as before, or not at all. */
MUST_CHECK enum err links_dial(struct links_node *n, const char *address);
/* Closes what we have dialled. */
void links_node_stop(struct links_node *n);
void links_node_free(struct links_node *n);

/* --- links_ip.c --- */
/* With the mutex held: the node is there, at this address. */
void links_ip_set(struct links_node *n, const struct rpc_ip *ip);
/* With the mutex held: its lanes have been switched to n->address. */
void links_ip_restart(struct links_node *n);
/* The I/O thread, several times a second. False: there is no node to look after. */
bool links_ip_tick(struct rpc_links *l);

/* --- links_in.c --- errno */
MUST_CHECK int links_in_start(struct rpc_links *l);
void links_in_stop(struct rpc_links *l);
