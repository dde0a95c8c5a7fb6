/* The DNS look-ups that make one cached result, which may be kept as long as all of their answers. Calls block the
 * fiber. */
#pragma once

#include "frontend/route/route_hops.h"
#include "frontend/route/router_internal.h"

struct route_lookup {
    struct router *router;
    struct arena scratch; /* answers and names */
    uint64_t ttl_ms;
    bool failed; /* one of them did */
};

struct route_lookup route_lookup_make(struct router *r);
void route_lookup_fini(struct route_lookup *l);
#define SCOPED_LOOKUP(l, router) SCOPED(route_lookup_fini) struct route_lookup l = route_lookup_make(router)

/* As dns_lookup, for prefix + name. A name that DNS cannot have does not exist. */
MUST_CHECK enum err route_lookup_query(struct route_lookup *l, const char *prefix, const char *name, enum dns_type type,
                                       struct dns_answer *out);
void route_lookup_prefetch(struct route_lookup *l, const char *prefix, const char *name, enum dns_type type);

/* Each gives the server its addresses or its refusal. Only smarthosts may have private ones without relay.private_mx.
 */
void route_lookup_smarthost(struct route_lookup *l, struct route_server *server);
void route_lookup_literal(const struct route_lookup *l, struct route_server *server);
/* Returns the answer that gave the first address. */
struct dns_answer route_lookup_host(struct route_lookup *l, struct route_server *server);
