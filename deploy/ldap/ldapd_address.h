/* The addresses of the host in an LDAP URL. */
#pragma once

#include <netinet/in.h>

#include "proto/base/buf.h"

#define LDAPD_ADDRESSES_MAX 32 /* of one URL */

/* The family is AF_UNIX for ldapi://, whose path libldap knows, and AF_UNSPEC for no address. */
struct ldapd_address {
    union {
        struct sockaddr any;
        struct sockaddr_in6 largest;
    } socket;
    char text[INET6_ADDRSTRLEN]; /* empty if it is no IP address */
};

struct ldapd_addresses {
    size_t n;
    struct ldapd_address list[LDAPD_ADDRESSES_MAX];
};

/* Gives at least one, in the resolver's order. It blocks as long as the resolver does; any thread. ERR_UNAVAILABLE,
 * with the reason in why. */
MUST_CHECK enum err ldapd_addresses_resolve(const char *url, struct ldapd_addresses *out, struct buf *why);
bool ldapd_addresses_have(const struct ldapd_addresses *all, const struct ldapd_address *a);
bool ldapd_address_same(const struct ldapd_address *a, const struct ldapd_address *b);
