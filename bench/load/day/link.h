/* A client's connection, plain or with TLS, that never blocks. Each handshake is a full one, and the server's
 * certificate is taken on trust (no_secrecy.c). */
#pragma once

#include <stdbool.h>

#include "proto/base/buf.h"

struct link {
    int epoll;
    int fd;
    bool open;
    bool wants_out;
    void *owner; /* what its events carry */
    struct ssl_st *ssl;
    struct buf in;  /* the owner consumes */
    struct buf out; /* the owner appends, and calls link_send */
};

void link_open(struct link *l, int epoll, uint16_t port, uint64_t source, void *owner);
/* Does nothing if it is not open. */
void link_close(struct link *l);
void link_start_tls(struct link *l);
/* Neither waits. False: the connection has ended; what came before that is in `in`. */
bool link_send(struct link *l);
bool link_receive(struct link *l);
