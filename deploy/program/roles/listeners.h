/* The listeners of a configuration: finds those that cannot be used, and reads the keys that all of them share. */
#pragma once

#include "deploy/config/config.h"
#include "proto/base/networks.h"
#include "frontend/net/server.h"

/* The addresses of storage.admin and api.admin_listen, and api.trusted_proxies. ERR_INVAL with the reason. */
MUST_CHECK enum err listeners_others_check(const struct config *c, struct buf *why);
/* Checks the protocols' listeners: each address is valid, no two keys have the same, and those for balancers have
 * proxy.networks. ERR_INVAL with the reasons, a line each. */
MUST_CHECK enum err listeners_check(const struct config *c, struct buf *why);
/* managesieve.listen has its default, or that of the container. Older configurations do not name the key, so this
 * listener gives way to whatever has its port, and listeners_check leaves it out. */
bool listeners_managesieve_is_optional(const struct config *c);
/* Two keys have the same address, an optional one included. */
bool listeners_overlap(const struct config *c);
/* Reads proxy.networks. ERR_INVAL with the reason. */
MUST_CHECK enum err listeners_balancers(const struct config *c, struct networks *out, struct buf *why);
/* For struct server_config, with those networks. */
bool listeners_is_balancer(const void *balancers, const struct sockaddr_storage *peer);
/* As loop_backend_decide, for frontend.io_backend. */
MUST_CHECK enum err listeners_io_backend(const struct config *c, enum io_backend *out, struct buf *why);
