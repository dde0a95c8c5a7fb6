/* Servers as operators write them, and IP addresses. Pure. */
#pragma once

#include <sys/socket.h>

#include "proto/base/err.h"
#include "proto/base/slice.h"

struct endpoint {
    struct slice host; /* a name without its final dot, or an address without brackets */
    uint16_t port;
};

/* "host", "host:port", "[host]:port" or "2001:db8::1". ERR_INVAL. */
MUST_CHECK enum err endpoint_parse(struct slice text, uint16_t default_port, struct endpoint *out);

struct ip {
    bool v6;
    uint8_t bytes[16]; /* IPv4 has the first four, and zeros */
};

/* From 4 or 16 bytes. IPv4 that is mapped into IPv6 becomes IPv4. */
struct ip ip_make(struct slice bytes);
/* ERR_INVAL. */
MUST_CHECK enum err ip_parse(struct slice text, struct ip *out);
struct sockaddr_storage ip_socket_address(const struct ip *ip, uint16_t port);
bool ip_is_loopback(const struct ip *ip);
/* False for addresses that lead to this machine, into a private network, or to no single host (RFC 6890). */
bool ip_is_public(const struct ip *ip);
/* A number that stands for the client: its IPv4 address, or its /64. */
uint64_t ip_client(const struct ip *ip);
