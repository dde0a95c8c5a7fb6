/* This module exports the number of backup locations in which `ctl backup rotate` has found a backup chain in a
 * storage class that cannot be read directly.
 *
 * Guarantees: Only the leader of the directory shard counts the locations, and all other nodes export 0.
 *
 * Threads: The housekeeper thread calls this module once per second. It only reads the local store.
 *
 * Failures: If the directory cannot be read, the gauge keeps its previous value. */
#pragma once

#include "storage/node/jobs/worker.h"

void cold_backup_gauge_tick(const struct worker *by);
