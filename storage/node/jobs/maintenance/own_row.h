/* This module keeps the addresses in this node's row of the node table equal to those in its configuration. It acts
 * only while this node leads the directory shard.
 *
 * Guarantees: An address that is not configured causes no update, and a node without a peer address writes nothing.
 * Only node 1 creates its own row if that is missing.
 *
 * Threads: Only the maintenance thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed update is retried at every tick. A permanent refusal is logged once. */
#pragma once

#include "storage/node/jobs/worker.h"

struct own_row {
    /* The node's three configured addresses. An empty string means that the address is not configured. */
    char *peer;
    char *rpc;
    char *events;
    /* True once a refusal has been logged. It is logged only once, because the configuration does not change while
     * the node runs. */
    bool refused;
};

/* Proposes an update of this node's row if its addresses differ from the configured ones and this node leads the
 * directory shard. Call it once per second. */
void own_row_tick(struct own_row *r, const struct worker *by);
