/* The inside of a connection, for conn*.c and server*.c only.
 *
 * All decisions are made in one place, conn_turn (conn.c), on the loop's stack: completions, timers and fibers only
 * record what happened and defer a turn. */
#pragma once

#include <pthread.h>

#include "frontend/net/conn.h"
#include "frontend/net/loop_internal.h"
#include "frontend/net/tls_session.h"
#include "proto/base/buf.h"
#include "proto/base/list.h"

/* Memory for the transfers of one server. */
struct conn_budget {
    uint64_t max_bytes;
    uint64_t loop_bytes; /* each loop's part */
    uint64_t used_bytes; /* atomic */
    uint64_t logged_ms;  /* atomic */
};

/* What connections of one listener share; outlives them. */
struct conn_env {
    const struct conn_proto *proto;
    void *user;
    struct tls_context *tls; /* NULL: none */
    bool implicit_tls;
    bool legacy_tls;
    bool operators;      /* outside the limits */
    bool displaces;      /* At a limit, a new connection takes the place of one that waits for its client. */
    const char *refusal; /* the line for a client over a limit; NULL: none */
    uint64_t proxy_ms;   /* a PROXY header comes first, within this time; 0: none does */
    uint64_t handshake_ms;
    uint64_t write_stall_ms;
    size_t out_bytes_high;
    struct conn_budget *budget; /* NULL: none */
    /* These callbacks let the owner count connections by their peers, and run on the loop's thread. A peer is NULL
     * until its PROXY header has arrived. `moved` fails as conn_set_peer does. `vacated` takes the connection out of
     * the limits, and `released` follows when the connection is gone. */
    enum err (*moved)(void *owner, const struct sockaddr_storage *from, const struct sockaddr_storage *to);
    void (*vacated)(void *owner, const struct conn_env *env, const struct sockaddr_storage *peer);
    void (*released)(void *owner);
    void *owner;
};

/* In the order of a connection's life, which comparisons rely on. */
enum conn_state {
    CONN_PROXY,     /* a balancer's header is awaited; other connections leave this state at once */
    CONN_HANDSHAKE, /* implicit TLS */
    CONN_OPEN,      /* the protocol has it */
    CONN_CLOSING,   /* the session is gone; queued output leaves */
    CONN_LINGER     /* FIN sent; waits for the peer's, so that a reset does not destroy our last reply on its way */
};

/* Why the fiber is parked in a conn_* call. */
enum conn_wait { CONN_WAIT_INPUT = 1, CONN_WAIT_OUTPUT = 2, CONN_WAIT_PAUSE = 4 };
#define CONN_WAIT_ANY (CONN_WAIT_INPUT | CONN_WAIT_OUTPUT | CONN_WAIT_PAUSE)

#define CONN_EVENT_BIT(ev) (1U << (ev))

struct conn {
    struct loop *loop;
    const struct conn_env *env;
    struct list node;    /* all connections of the loop's owner */
    struct list silent;  /* those whose fiber is parked for the client, by how long it has been silent */
    struct list holding; /* see struct loop_budget */
    struct loop_defer turn;
    struct io_sock sock;
    int fd;
    enum conn_state state;
    unsigned events;  /* CONN_EVENT_BIT of those to be delivered */
    unsigned waiting; /* enum conn_wait; 0: the fiber is not parked in a conn_* call */

    bool opened : 1;         /* proto->open was called: proto->close will be */
    bool peer_pending : 1;   /* no PROXY header has been taken yet: peer is the balancer */
    bool fresh : 1;          /* input came that proto->input has not been called for */
    bool eof : 1;            /* the peer sent FIN or close_notify */
    bool dead : 1;           /* reset, evicted or out of memory: nothing can be sent or received */
    bool close_wanted : 1;   /* the session ends with the current callback */
    bool in_input : 1;       /* proto->input runs */
    bool draining : 1;       /* CONN_EVENT_DRAIN was sent */
    bool ended : 1;          /* conn_end was called */
    bool forced : 1;         /* the grace is over */
    bool securing : 1;       /* STARTTLS began: input is ciphertext from here on */
    bool tls_up : 1;         /* handshake done */
    bool tls_failed : 1;     /* never send plaintext again */
    bool notify_sent : 1;    /* close_notify is queued */
    bool sending : 1;        /* wire belongs to the kernel */
    bool reading : 1;        /* receive is armed */
    bool starved : 1;        /* its turn waits for a free fiber */
    bool crowded : 1;        /* other commands need its fiber: the wait ends now */
    bool was_spliced : 1;    /* another server has served it */
    bool client_awaited : 1; /* it counts in the budget because it waits for its client */
    bool displaced : 1;      /* A newer connection has replaced this one, and env->vacated was called. */
    bool wants_gone : 1;     /* proto->gone is wanted */

    struct fiber *fiber;
    struct conn_handle *handle;
    struct tls_session *tls;
    struct conn_splice *splice; /* NULL: the protocol has the connection */
    struct buf raw;             /* received, not yet decrypted or not yet fitting into in */
    struct buf in;              /* plain input, at most in_bytes_max */
    struct buf out;             /* plain output */
    struct buf wire;            /* what is being sent */
    size_t lingered_bytes;
    size_t budget_bytes;               /* that it counts with */
    size_t reserved_bytes;             /* of those, for its fiber */
    bool reads_large;                  /* its command may hold a large reply, also once it has lost its reservation */
    uint64_t heard_ms;                 /* since when it has stood still, while it counts */
    uint64_t owners[CONN_SHARE_KINDS]; /* the ids of its user and tenant; 0: none */
    struct conn_share *shares[CONN_SHARE_KINDS]; /* theirs, while it counts */

    struct loop_timer timer; /* header, handshake, idle, linger: by state */
    struct loop_timer stall;
    uint64_t id;
    uint64_t idle_ms;
    uint64_t active_ms;   /* last input, or end of a command */
    uint64_t progress_ms; /* the peer took bytes */
    int kernel_queue;     /* bytes that the peer had not acknowledged when the stall timer looked last */

    struct sockaddr_storage peer;
    char peer_ip[INET6_ADDRSTRLEN];
    void *session; /* behind the connection, in the same block */
};

/* Takes fd and runs the connection; released() is called when it ends. ERR_NOMEM: fd is still the caller's. On the
 * loop's stack. all: the list of its connections. */
MUST_CHECK enum err conn_new(struct loop *l, const struct conn_env *env, int fd, const struct sockaddr_storage *peer,
                             struct list *all);

/* conn_signal.c */
/* Sends CONN_EVENT_DRAIN once. */
void conn_drain(struct conn *c);
/* Ends it without grace: parked conn_read and conn_write calls fail. */
void conn_force(struct conn *c);
/* Wakes the fiber if it is parked for one of these reasons (enum conn_wait). */
void conn_wake(struct conn *c, unsigned reasons);
void conn_turn_soon(struct conn *c);
/* The connection is broken: nothing more can be exchanged. */
void conn_abort(struct conn *c);
/* Whether only the client can make the connection go on, so that closing it interrupts no work of the server. */
bool conn_awaits_client(const struct conn *c);

/* conn_peer.c */
/* The peer as conn_env's callbacks take it. */
const struct sockaddr_storage *conn_peer_counted(const struct conn *c);
/* Aborts the connection, and frees its place at once. */
void conn_displace(struct conn *c);
/* Tells a client that it is over a limit. One try, never waiting: one that does not take its line goes without. */
void conn_refuse(const struct conn_env *env, int fd);
/* Takes the PROXY header from raw if all of it is there, which ends peer_pending. A bad header, or a client over its
 * limit, aborts the connection. */
void conn_proxy_step(struct conn *c);
void conn_proxy_expired(struct conn *c);

/* conn_splice.c */
/* Passes on what can be passed on now. False: the splice is over, and c->splice is NULL. */
bool conn_splice_turn(struct conn *c);

/* conn_wait.c */
/* Parks the fiber; returns after a conn_wake, or without a reason. */
void conn_park(struct conn *c, enum conn_wait reason);
/* The client has taken output. */
void conn_heard(struct conn *c);

/* conn_budget.c */
struct conn_reservation {
    struct list node; /* in a share's line or the loop's, until it is granted or refused */
    struct conn *conn;
    enum conn_transfer transfer;
    uint64_t since_ms;
    bool granted;
};
/* Grants it, or puts it in line; its fiber is then woken from CONN_WAIT_PAUSE. */
void conn_budget_ask(struct conn_reservation *r);
/* Counts what the connection holds now. Evictions follow from the loop. */
void conn_budget_update(struct conn *c);
/* The client has taken or sent something. */
void conn_budget_heard(struct conn *c);
void conn_budget_leave(struct conn *c);
/* The high-water mark of the output, which is lower while memory is short. */
size_t conn_budget_high_bytes(const struct conn *c);

/* conn_in.c */
/* Advances the TLS handshake with what has arrived. */
void conn_tls_step(struct conn *c);
void conn_in_received(struct conn *c, const uint8_t *p, int n);
/* Moves raw input into the plain input as far as it fits; records end of file and errors. */
void conn_in_refill(struct conn *c);
/* Starts or stops receiving as the buffers demand. */
void conn_in_pace(struct conn *c);

/* conn_out.c */
/* Starts sending if nothing is under way. */
void conn_out_push(struct conn *c);
void conn_out_sent(struct conn *c, int n);
/* Frees the buffers that are empty. */
void conn_out_shrink(struct conn *c);
void conn_out_stalled(struct loop *l, struct loop_timer *t);
