/* What DNS and policies say of a domain or of smarthosts, cached as a whole. Each call is a lookup_cache_get. */
#pragma once

#include "frontend/route/route_hops.h"
#include "frontend/route/router_internal.h"

/* A struct route_mx. Fails as dns_lookup does. */
MUST_CHECK enum err route_resolve_mx(struct router *r, const char *domain, struct lookup_cache_item **held);
/* The same, and this server counts as any other host. */
MUST_CHECK enum err route_resolve_mx_with_own(struct router *r, const char *domain, struct lookup_cache_item **held);
/* A struct route_servers, for an item of route_resolve_mx that has hosts. Fails when the directory cannot be read. */
MUST_CHECK enum err route_resolve_servers(struct router *r, const char *domain, const struct lookup_cache_item *mx,
                                          struct lookup_cache_item **held);
/* A struct route_servers. ERR_NOMEM. */
MUST_CHECK enum err route_resolve_smarthosts(struct router *r, const struct route_rule *transport,
                                             struct lookup_cache_item **held);
