/* This module exports two gauges: whether this cluster is declared to be a test copy (cluster.copy), and in how many
 * backup locations it is unclear which cluster owns the backups.
 *
 * Guarantees: Only the leader of the directory shard counts the backup locations, and all other nodes export 0. A
 * location that has had no backup run for eight days is not counted.
 *
 * Threads: The housekeeper thread calls this module once per second. It only reads the local store.
 *
 * Failures: If the directory cannot be read, the count keeps its previous value. */
#pragma once

#include "storage/node/jobs/worker.h"

void ownership_gauges_tick(const struct worker *by);
