/* This module runs the thread that adds and splits shards, by calling founding.h, splits.h and large_shards.h. That
 * work waits for other nodes, so it is kept off the maintenance thread.
 *
 * Guarantees: The thread does nothing below LEVEL_GROWTH, and neither starts nor advances splits during a restore.
 *
 * Threads: The pb-growth thread runs once per second, or ten times per second while shards are being added or this
 * node is splitting one.
 *
 * Failures: A failed step is retried at a later tick. Added shards and splits are recorded in the directory, so they
 * continue after a restart or a change of leader. */
#pragma once

#include "storage/node/jobs/worker.h"

struct balancer;
struct growth;

/* Starts the growth thread. The writer thread must be running. */
MUST_CHECK enum err growth_open(const struct worker *by, struct balancer *balancer, struct growth **out);
/* Stops the growth thread, and frees `g`, which may be NULL. The writer thread must still be running. */
void growth_close(struct growth *g);
