/* Finds an MX host's TLSA records (RFC 7672, 2.2). */
#pragma once

#include "frontend/route/route_lookup.h"

/* For a host that a secure MX record names; `addresses` is the answer that gave its address. Sets the server's
 * facts.dane, and its usable records, which lie in the arena. Blocks the fiber. */
void dane_find(struct route_lookup *l, const struct dns_answer *addresses, struct arena *arena,
               struct route_server *server);
