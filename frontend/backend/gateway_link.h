/* The connection to a gateway (gateway.h), and the way of a call through it or past it. Any thread. */
#pragma once

#include "frontend/backend/attempt.h"

struct gateways;

struct gateway_link {
    char *url;
    struct rpc_client *client;
    struct gateways *shared; /* in place of these two; another's */
    uint64_t node;           /* the gateway's id; known with `leaders` */
    struct nodes *leaders;   /* NULL: all calls go to the gateway */
};

/* Errors of backend_open_gateway. Close it in either case; all zero, it may be closed too. */
MUST_CHECK enum err gateway_link_open(struct gateway_link *g, const char *url, const struct rpc_tls *tls,
                                      struct buf *why);
void gateway_link_close(struct gateway_link *g);
/* As backend_gateway_bypass; node is the gateway's id. */
MUST_CHECK enum err gateway_link_bypass(struct gateway_link *g, uint64_t node, const struct rpc_tls *tls);
/* Sets the attempt's route and map. ERR_UNAVAILABLE: no connection has come up within wait_ms. Blocks. */
MUST_CHECK enum err gateway_link_take(struct gateway_link *g, struct attempt *a, uint64_t wait_ms);
