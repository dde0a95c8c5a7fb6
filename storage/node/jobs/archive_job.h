/* This module runs the archiver (storage/archive/README.md) for the shards that this node leads, and exports the
 * archive's metrics. If no bucket is configured, it only exports the metrics.
 *
 * Guarantees: If a local read decides whether archived data is deleted, the module first commits a no-op entry to
 * confirm that this node is still the leader. The archiver is read-only while the cluster is a test copy, is in a
 * failover drill, is being restored, or has a feature level below LEVEL_ARCHIVE.
 *
 * Threads: The pb-archive thread does the work, and blocks on the buckets and on its proposals. Other threads reach
 * it through struct archive_orders.
 *
 * Failures: Failures are logged and counted in the metrics, and do not stop the thread. The archiver cannot read a
 * shard while this node does not lead that shard, or while this node's wall clock may be far ahead. */
#pragma once

#include "storage/archive/archive_orders.h"
#include "storage/node/jobs/worker.h"
#include "storage/node/local/node_config.h"

struct archive_job;

/* Creates the archiver's background job without starting its thread. *out_orders receives the object through which
 * other threads send requests to the archiver, and is valid until the job is freed. If there is no archive, pass
 * NULL as `cfg`, and *out_orders is left unchanged. The caller must free *out even after an error. */
MUST_CHECK enum err archive_job_new(const struct node_archive *cfg, struct archive_job **out,
                                    struct archive_orders **out_orders);
MUST_CHECK enum err archive_job_start(struct archive_job *j, const struct worker *by);
/* Cancels the requests to the buckets, and joins the thread. `j` may be NULL, here and in archive_job_free. */
void archive_job_stop(struct archive_job *j);
void archive_job_free(struct archive_job *j);
