/* A frontend with all its components, for the roles frontend, relay and all. */
#pragma once

#include "deploy/config/config.h"

struct frontend;
struct node;
struct rpc_tls;

/* tls: toward storage nodes; it outlives the frontend, as does `node`, the one in this process or NULL. */
MUST_CHECK enum err frontend_start(const struct config *c, const char *rpc_urls, const char *pub_url,
                                   const struct rpc_tls *tls, const struct node *node, struct frontend **out,
                                   struct buf *why);
/* For struct service; the user is the frontend. */
bool frontend_ready(void *user);
MUST_CHECK enum err frontend_reload(void *user, const struct config *c, struct buf *why);
void frontend_stop(struct frontend *f);
