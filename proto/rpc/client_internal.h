/* Shared by the client's files: calls (client.c), the thread for their deadlines (client_timer.c), calls within the
 * process (client_inproc.c); tcp and ipc go through redial.h or dialer.h. */
#pragma once

#include <pthread.h>

#include "proto/rpc/client.h"
#include "proto/rpc/inproc.h"
#include "proto/rpc/transport/dialer.h"
#include "proto/rpc/transport/redial.h"

/* Room for one call in flight. Over tcp and ipc it is free when the call ends, within the process when the reply came.
 */
struct client_slot {
    struct rpc_client *client;
    struct client_slot *next_free;
    struct rpc_call *call; /* NULL: the slot is free, or (inproc) the call has failed and its reply is still to come */
    struct u128 request_id;
    uint64_t deadline_ms;
    uint32_t tag;              /* tcp and ipc: names the call on the wire */
    struct inproc_call inproc; /* inproc only */
};

struct rpc_client {
    /* One of these three: */
    struct rpc_redial *redial;
    struct rpc_dial *dial;
    struct inproc_port *port;
    uint32_t slots_max;
    pthread_mutex_t mutex; /* all below, and the slots' calls */
    pthread_cond_t wake;
    struct client_slot **slots; /* made when they are needed */
    uint32_t n_slots;
    uint32_t slots_room;
    struct client_slot *free;
    struct client_slot **tagged; /* tcp and ipc: the slots with a call, at tag & tagged_mask; at most half full */
    uint32_t tagged_mask;
    uint32_t next_tag;
    uint32_t waiting;   /* slots with a call */
    uint32_t unreplied; /* inproc: slots whose reply is still to come or being handled. They keep the client alive */
    uint32_t finishing; /* inproc: replies whose done may be running */
    bool closing;
    bool closed;            /* the last reply frees the client */
    uint64_t check_at_ms;   /* atomic; when the timer thread next checks deadlines; UINT64_MAX: there are none */
    struct list timer_link; /* client_timer.c's */
};

/* --- client_finish.c --- */

/* With the mutex held. */
struct rpc_call *client_slot_take(struct client_slot *s);
void client_slot_release(struct client_slot *s);
/* Completes a call that was taken off its slot. Takes msg (may be NULL). */
void client_call_finish(struct rpc_call *call, enum err status, const struct u128 *id, nng_msg *msg);
/* Ends the calls whose deadline is until_ms or earlier. */
void client_calls_end(struct rpc_client *c, uint64_t until_ms, enum err status);
uint64_t client_check_ms(uint64_t deadline_ms);
void client_free(struct rpc_client *c);
/* Ends the calls whose deadline has come, and sets check_at_ms. */
void client_expire(struct rpc_client *c, uint64_t now_ms);

/* --- client_timer.c --- */

/* ERR_NOMEM. */
MUST_CHECK enum err client_timer_add(struct rpc_client *c);
/* Waits for the client's callbacks that run on the timer's thread. */
void client_timer_remove(struct rpc_client *c);
/* A client's check_at_ms was brought forward. */
void client_timer_wake_at(uint64_t at_ms);

/* --- client_inproc.c --- */

/* The port was entered; the slot is assigned and counted as unreplied. Takes m. */
void client_inproc_send(struct client_slot *s, nng_msg *m);
/* After all calls were failed: waits for callbacks that run. The last reply that is still to come frees the client. */
void client_inproc_close(struct rpc_client *c);
