/* This module exports the numbers of waiting and failed webhook events and of failing webhooks, and logs events that
 * were dropped undelivered. It runs on the storage node, so the metrics exist even while no process is sending
 * webhooks.
 *
 * Guarantees: Only the leader of the directory shard counts, and all other nodes export 0.
 *
 * Threads: The housekeeper thread calls this module once per second. It only reads the local store.
 *
 * Failures: If the directory cannot be read, the gauges keep their previous values. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Updates the webhook gauges, and logs each webhook that has dropped events since *io_logged_ms, which it then
 * advances. Initialize *io_logged_ms to the wall-clock time of the node's start. */
void webhook_gauges_tick(const struct worker *by, uint64_t *io_logged_ms);
