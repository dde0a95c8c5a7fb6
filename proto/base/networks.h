/* A list of networks ("10.0.0.0/8, 2001:db8::/32, 192.0.2.7"), and addresses to look for in it. IPv4 that is mapped
 * into IPv6 is IPv4. */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/base/slice.h"

#define NETWORKS_MAX 256

/* 16 bytes, IPv4 as ::ffff:a.b.c.d. */
struct network_address {
    uint8_t b[16];
};

struct networks {
    struct {
        struct network_address address;
        unsigned bits; /* of 128 */
    } list[NETWORKS_MAX];
    size_t n;
};

/* ERR_INVAL, with the piece that is no network in why; ERR_LIMIT. NULL and "" are an empty list. */
MUST_CHECK enum err networks_parse(const char *text, struct networks *out, struct buf *why);
bool networks_have(const struct networks *n, const struct network_address *a);
/* Whether each network of `inner` lies within one of `outer`. */
bool networks_within(const struct networks *inner, const struct networks *outer);

struct network_address network_address_of(const struct sockaddr_storage *sa);
/* The reverse, with port 0. */
struct sockaddr_storage network_address_socket(const struct network_address *a);
/* "192.0.2.1", "2001:db8::1". ERR_INVAL. */
MUST_CHECK enum err network_address_parse(struct slice text, struct network_address *out);
/* The same as a proxy writes it in X-Forwarded-For: also "192.0.2.1:4711", "[2001:db8::1]" and "[2001:db8::1]:4711". */
MUST_CHECK enum err network_address_parse_forwarded(struct slice text, struct network_address *out);
/* Returns out. */
const char *network_address_text(const struct network_address *a, char out[INET6_ADDRSTRLEN]);
/* What counts as one client: an IPv4 address, or an IPv6 /64. Points into a. */
struct slice network_address_client(const struct network_address *a);
/* What counts as one network: an IPv4 /24, or an IPv6 /48. Points into a. */
struct slice network_address_network(const struct network_address *a);
