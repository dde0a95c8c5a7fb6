/* The cluster's level (proto/cluster/level.h): the directory's leader raises it when every member says that its program
 * knows the next one. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Once a second, on the maintenance thread. Only a new cluster is at the first level: it gets first_replicas with its
 * first rise. */
void level_tick(const struct worker *by, uint32_t first_replicas);
