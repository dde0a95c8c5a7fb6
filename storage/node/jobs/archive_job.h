/* The thread that runs the archiver (storage/archive/README.md) for the shards that this node leads, and the archive's
 * gauges. Without a bucket it keeps only the gauges. */
#pragma once

#include "storage/archive/archive_orders.h"
#include "storage/node/jobs/worker.h"
#include "storage/node/local/node_config.h"

struct archive_job;

/* cfg may be NULL. *out_orders stays NULL without a bucket, and lasts as long as the job. After an error the job is
 * still to be freed. */
MUST_CHECK enum err archive_job_new(const struct node_archive *cfg, struct archive_job **out,
                                    struct archive_orders **out_orders);
MUST_CHECK enum err archive_job_start(struct archive_job *j, const struct worker *by);
/* These two take NULL. */
void archive_job_stop(struct archive_job *j);
void archive_job_free(struct archive_job *j);
