/* This node's row of the node table: the directory's leader sees to it that its own row has the addresses of its
 * configuration. The maintenance thread. */
#pragma once

#include "storage/node/jobs/worker.h"

struct own_row {
    /* Of the configuration; an empty one has nothing to say. */
    char *peer;
    char *rpc;
    char *events;
    bool refused; /* said once: the configuration does not change while the node runs */
};

/* Once a second. */
void own_row_tick(struct own_row *r, const struct worker *by);
