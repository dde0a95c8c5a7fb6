/* This module exports the metrics that show which services, such as IMAP, the frontends are serving
 * (proto/cluster/services.h). The leader of the directory shard also records each service that has begun to be
 * served, so that its later absence can be noticed.
 *
 * Guarantees: The record is written only if it has not changed since it was read, so an operator's concurrent
 * retirement of a service is not overwritten.
 *
 * Threads: Only the maintenance thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed read or write of the record is retried at the next tick. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Updates the metrics that show which services, such as IMAP, the frontends are serving. If this node leads the
 * directory shard, it also adds newly seen services to the list that is stored there, and blocks while that list is
 * written. Call it once per second. */
void service_watch_tick(const struct worker *by);
