/* Joins a client's connection to a server's: from then on bytes are copied both ways, and the protocol sees none of
 * them. A splice needs no fiber. It stops reading from one side while the other takes nothing. On the loop's thread.
 *
 * When the client ends or the connection drains, the server is told so, and its last responses still reach the client.
 * A server that has not closed in time is reset, so that it gets no byte later. */
#pragma once

#include "frontend/net/conn.h"
#include "frontend/net/dial.h"

#define CONN_SPLICE_DRAIN_MS 1000 /* for the server to close, after a drain or `ending` */

/* What the owner allows. It calls conn_notify when it allows less than before. */
struct splice_permit {
    uint64_t until_ms; /* monotonic; from then on no byte passes, and the splice ends */
    bool ending;       /* as a drain */
};

enum splice_end { SPLICE_CLIENT, SPLICE_SERVER, SPLICE_IDLE, SPLICE_DRAINED, SPLICE_EXPIRED };

/* The owner's memory, zeroed but for the first four fields. */
struct conn_splice {
    struct dial *dial; /* the splice frees it */
    uint64_t idle_ms;  /* it ends when no byte has passed for so long */
    struct splice_permit (*permit)(struct conn_splice *s);
    /* The server's connection is closed. The owner may free the splice. The protocol's close follows. */
    void (*ended)(struct conn_splice *s, enum splice_end why);

    uint64_t bytes_in; /* from the client */
    uint64_t bytes_out;
    uint64_t passed_ms;  /* when the last byte did */
    uint64_t drained_ms; /* 0: the connection does not drain */
    bool finished;       /* the server was told that nothing more comes */
};

/* From a callback of the protocol. The splice begins when that has returned, with the input that it has not consumed.
 */
void conn_splice(struct conn *c, struct conn_splice *s);
