/* Makes a standby site serve what it has (README.md). It needs no bucket. All progress is in the cluster, so it may be
 * broken off and repeated, also beside another run. All functions block. */
#pragma once

#include "storage/backup/failover/failover_calls.h"

/* For a promotion although the last pass has not ended: stops that pass, and keeps others away for ten minutes.
 * ERR_CORRUPT: a shard has only a part of its full backup. */
MUST_CHECK enum err promote_stop_pass(const struct backup_connection *l, struct buf *why);

/* As in FailoverStep. A promotion that has begun keeps its ranges. */
struct promote_config {
    uint32_t ranges;
    bool drill;
    bool as_is;
};

/* ERR_LOCKED: a pass does not end. ERR_STALE: it is no standby site, or another run has gone further. */
MUST_CHECK enum err promote_run(const struct backup_connection *l, const struct promote_config *cfg,
                                struct backup_loaded *out, struct buf *why);
