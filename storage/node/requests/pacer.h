/* This module delays the requests of busy accounts, so that they leave the node's CPU, disk and writer thread to other
 * accounts. pace_queue.h has the rules.
 *
 * Guarantees: Each request is passed on or refused exactly once, also when the node stops.
 *
 * Threads: Any thread may submit a request without blocking. The thread pb-pacer passes on the delayed requests.
 *
 * Failures: If too many requests are waiting, the module replies with ERR_OVERLOAD, and the frontend retries. */
#pragma once

#include "proto/base/clock.h"
#include "proto/rpc/server.h"
#include "storage/node/local/node_config.h"

struct pacer;

struct pacer_config {
    struct busy_limits limits;
    struct clock *clock;
    void *ctx;
    void (*run)(void *ctx, struct rpc_request *r); /* It takes ownership of the request, and must not block. */
};

/* Fails with ERR_NOMEM. */
MUST_CHECK enum err pacer_open(const struct pacer_config *cfg, struct pacer **out);
/* Takes ownership of the request, and passes it to `run` at once or later. The pacer may set its on_reply. A request
 * that already has an on_reply is never delayed. */
void pacer_submit(struct pacer *p, struct rpc_request *r);
/* Passes on all delayed requests, and joins the thread. No request may be submitted afterwards. `p` may be NULL. */
void pacer_stop(struct pacer *p);
/* All submitted requests must have been answered. `p` may be NULL. */
void pacer_free(struct pacer *p);
