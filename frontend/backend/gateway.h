/* A backend for an operator (deploy/admin/verbs). Its calls go to one node, the gateway, which passes them on to the
 * leaders: that needs no map, no thread and no other address than the node's socket. They are the same calls as a
 * frontend's, with three differences:
 * - They wait for the connection, and are repeated every 200 ms. At the deadline the last error is returned as it is.
 * - A call that needs a feature waits up to 10 s if the cluster is new, and is about to get it.
 * - The hooks below see each one.
 * There are no staged uploads, watches or sessions. Calls to one node need backend_gateway_bypass, and pass no hooks.
 */
#pragma once

#include "frontend/backend/backend.h"

struct gateways;

/* They run on the calling thread, and may make calls themselves. */
struct backend_hooks {
    /* Appends what stands in front of the request's message: the words for the audit log. An error is the call's. */
    enum err (*before)(void *caller, const struct backend_request *req, struct buf *front);
    /* After each temporary failure, which happened in this shard. True: the call ends now, with ERR_UNAVAILABLE. */
    bool (*gives_up)(void *caller, const struct backend_request *req, struct shard_id shard, enum err e,
                     uint64_t waited_ms);
    /* out_of_time: the failure is a temporary one that has lasted until the deadline. */
    void (*after)(void *caller, const struct backend_request *req, const struct backend_reply *reply, enum err status,
                  bool out_of_time);
};

struct backend_gateway_config {
    const char *url;
    const struct rpc_tls *tls;         /* for tcp, outlives the backend; NULL: plain */
    uint32_t timeout_ms;               /* default deadline of a call */
    const struct backend_hooks *hooks; /* NULL: none */
    void *caller;                      /* for the hooks, where a request names none */
    struct gateways *shared;           /* in place of url and tls (gateways.h); outlives the backend */
};

/* For backend_close. ERR_UNAVAILABLE: there is no such socket. ERR_TLS: the node wants TLS, and none is configured. */
MUST_CHECK enum err backend_open_gateway(const struct backend_gateway_config *cfg, struct backend **out,
                                         struct buf *why);
/* Asks the gateway for the cluster's level and time, which backend_has and backend_clock_ahead_ms go by. */
MUST_CHECK enum err backend_gateway_refresh(struct backend *b, void *caller);
/* Tells it what backend_first_shards gives, from a map that the caller has read. */
void backend_gateway_learn(struct backend *b, const Pb__ReadMapResult *map);
/* For a command that moves much mail: from now on the backend follows the map as a frontend's does, and calls each
 * leader at its own address. One that cannot be reached there is called through the gateway, or through any node if the
 * gateway is gone. Waits up to 2 s for the connections. tls outlives the backend. No call may be under way. */
MUST_CHECK enum err backend_gateway_bypass(struct backend *b, const struct rpc_tls *tls);
