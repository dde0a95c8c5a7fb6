/* This step of the planner moves replicas so that all disks are equally full. It also equalizes the number of
 * replicas per node, as far as that does not make disk usage less even.
 *
 * Guarantees: Balancing converges. A move for disk usage lowers the sum of model_cost over all nodes, and a move for
 * replica counts reduces their differences without raising that sum. Balancing does not oscillate, because it takes
 * a larger imbalance to start than to continue.
 *
 * Threads: The function only changes the model, and runs on the planner's thread.
 *
 * Failures: The function fails only if the model's arena is exhausted. A large imbalance that cannot be removed is
 * recorded as an obstacle for the operator. */
#pragma once

#include "storage/node/balance/model.h"

/* Plans replica moves that even out the nodes' disk usage and replica counts. m->complete must be true. The caller
 * must keep the flag *io_active from one planning round to the next. It is true while balancing is in progress.
 * Returns ERR_NOMEM if the arena is exhausted. */
MUST_CHECK enum err even_replicas(struct model *m, bool *io_active);
