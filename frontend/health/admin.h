/* The admin HTTP listener: GET /metrics (Prometheus text), /healthz (the process lives: no quorum in it) and /readyz
 * (storage answers and the process is not draining). */
#pragma once

#include "frontend/http/http_server.h"
#include "proto/base/buf.h"

extern const struct http_server admin_server;

/* Whether a request for /readyz has the query exclude=majority. */
bool admin_excludes_majority(const struct http_exchange *x);

/* The listener's user pointer. */
struct admin_config {
    bool (*ready)(void *user, struct buf *why); /* if it is not, it may append lines that say why */
    /* Takes its place for /readyz?exclude=majority. NULL: the process is of no use without a majority. */
    bool (*ready_without_majority)(void *user);
    /* Appends lines to what /readyz says: what an operator should see to. NULL: nothing. */
    void (*notes)(void *user, struct buf *out);
    void *user;
};
