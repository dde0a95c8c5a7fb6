/* Nodes that are dead for longer than cluster.replace_after, as the directory's leader sees them. It marks them in the
 * node table, and placement gives what they held to others. A new leader of the directory starts all times again. */
#pragma once

#include "storage/node/jobs/worker.h"

struct dead_nodes;

/* replace_after_ms 0: never. */
MUST_CHECK enum err dead_nodes_new(uint64_t replace_after_ms, struct dead_nodes **out);
void dead_nodes_free(struct dead_nodes *d);
/* Once a second, on the maintenance thread. */
void dead_nodes_tick(struct dead_nodes *d, const struct worker *by);
