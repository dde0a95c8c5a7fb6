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
    /* The node's configured addresses for replication, RPC and change notifications. An empty string means that the
     * address is not configured. */
    char *peer;
    char *rpc;
    char *events;
    /* True once this node has logged that the update of its addresses in the node table was refused. The refusal is
     * logged only once, because the configuration does not change while the node runs. */
    bool refused;
};

/* Proposes an update of this node's row of the node table if the row's addresses differ from the configured ones and
 * this node leads the directory shard. Call it once per second. */
void own_row_tick(struct own_row *r, const struct worker *by);
