/* This module exports the time of the last scheduled backup as a metric. `ctl backup rotate` stores that time in the
 * directory.
 *
 * Guarantees: Every node exports the value from its own copy of the cluster's tables. The value is 0 if there has
 * been no scheduled backup.
 *
 * Threads: The maintenance thread calls this module once per second. It does no I/O.
 *
 * Failures: No function can fail. */
#pragma once

#include "storage/node/cluster/node_table.h"

void backup_time_tick(struct node_table *table);
