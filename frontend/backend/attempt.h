/* One try of a call at one node. It is sent from a fiber or from a plain thread, and answered on any thread, maybe at
 * once. The fiber parks until then, and the thread blocks. */
#pragma once

#include <pthread.h>

#include "frontend/backend/nodes.h"
#include "frontend/net/loop.h"

struct attempt {
    /* Set by the caller. */
    struct rpc_call call;
    struct node_route route; /* with its client */
    struct nodes *nodes;     /* the map that gave the route; NULL: the node is a gateway, and is not watched */
    bool may_be_slow;        /* a late answer does not make the node a suspect */
    const bool *cancel;      /* NULL: nobody does */
    void *out_reply;         /* of the method_call, for backend_node_wait */

    struct fiber *fiber; /* NULL: a thread waits */
    bool done;
    union {
        struct {
            struct loop *loop;
            struct loop_task task;
            struct loop_timer timer;
        } parked;
        struct {
            pthread_mutex_t lock;
            pthread_cond_t wake;
            bool answered;
        } blocked;
    };
};

/* After OK, attempt_wait must follow. After an error the route's node has been given back. */
MUST_CHECK enum err attempt_send(struct attempt *a);
/* Returns the transport's error, or the method's status, and gives the route's node back. The reply is the caller's to
 * release. ERR_UNAVAILABLE also if the node has stopped answering or leading meanwhile. */
MUST_CHECK enum err attempt_wait(struct attempt *a);
