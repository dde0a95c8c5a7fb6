/* The DNS client and the router, made from the configuration. */
#pragma once

#include "deploy/config/config.h"
#include "frontend/route/router.h"

struct dns_config routing_dns_config(const struct config *c);
/* The file of the authorities that other servers' certificates are checked against. NULL: there is none. */
const char *routing_authorities(const struct config *c);
/* Checks how smarthosts and resolvers are written. Sends nothing, and does not need the password file. */
MUST_CHECK enum err routing_check(const struct config *c, struct buf *why);
/* As router_new. */
MUST_CHECK enum err routing_open(const struct config *c, struct backend *backend, struct router **out, struct buf *why);
