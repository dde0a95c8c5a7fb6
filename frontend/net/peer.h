/* A client's address and port as sockets have them. AF_UNSPEC stands for a client whose address is not known. Pure. */
#pragma once

#include <netinet/in.h>

#include "proto/base/err.h"
#include "proto/base/slice.h"

/* From the 4 bytes of AF_INET or the 16 of AF_INET6, with port 0. IPv4 that is mapped into IPv6 becomes IPv4, so that a
 * client has one address in logs, whichever socket of a balancer it came to. */
struct sockaddr_storage peer_make(sa_family_t family, const uint8_t *address);
/* The same from text: "192.0.2.1", "2001:db8::1". ERR_INVAL. */
MUST_CHECK enum err peer_parse(sa_family_t family, struct slice text, struct sockaddr_storage *out);
/* "" for an address that is not known. */
void peer_text(const struct sockaddr_storage *a, char out[INET6_ADDRSTRLEN]);

/* An address that is not known has port 0, and keeps it. */
uint16_t peer_port(const struct sockaddr_storage *a);
void peer_set_port(struct sockaddr_storage *a, uint16_t port);
/* A decimal number up to 65535. ERR_INVAL. */
MUST_CHECK enum err peer_port_parse(struct slice text, uint16_t *out_port);
