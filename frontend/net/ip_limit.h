/* How many connections each client address holds, over all threads: IPv4 by address, IPv6 by /64 (a host has one at
 * least), IPv4 mapped into IPv6 as IPv4. A sharded table: one short lock an accept and a close. Thread-safe. */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>

#include "proto/base/err.h"

struct ip_limit;

/* per_ip_max 0 = no limit. */
MUST_CHECK enum err ip_limit_new(unsigned per_ip_max, struct ip_limit **out_limit);
void ip_limit_free(struct ip_limit *l);
/* ERR_LIMIT when the address has its share already, ERR_NOMEM. After OK call ip_limit_leave once. */
MUST_CHECK enum err ip_limit_enter(struct ip_limit *l, const struct sockaddr_storage *a);
void ip_limit_leave(struct ip_limit *l, const struct sockaddr_storage *a);
/* Whether the two count as one client. */
bool ip_limit_same(const struct sockaddr_storage *a, const struct sockaddr_storage *b);
/* Addresses held now, for tests. */
size_t ip_limit_count(struct ip_limit *l);
