/* What a connection proves about its other end. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct rpc_peer {
    bool has_uid; /* over a unix socket, from the kernel */
    uint32_t uid;
    char address[64];  /* over tcp: "192.0.2.1:40112", "[2001:db8::1]:40112" */
    char subject[256]; /* of its certificate, as in RFC 2253; empty without TLS */
};

/* Asks the kernel about an accepted connection. What it does not say stays as it is. */
void rpc_peer_of_socket(int fd, struct rpc_peer *io);
