/* This module downloads a byte range from the archive for a client that is waiting. It prefers the bucket that
 * currently works, and retries only briefly.
 *
 * Guarantees: A successful download returns at least needed_bytes. A bucket that has failed is asked last for a
 * minute.
 *
 * Threads: Several threads may download at the same time, and each call blocks. The shared state is accessed
 * atomically.
 *
 * Failures: After an error, all buckets are retried for about 3 s, or only once more during an outage. The download
 * then fails with ERR_COLD, and at most one failure per second is logged. */
#pragma once

#include "proto/base/clock.h"
#include "storage/archive/archive_hedge.h"
#include "storage/archive/archive_read.h"

struct cold_source {
    /* The archive's buckets. Open them with retries disabled, because this module does the retrying. */
    struct archive_buckets buckets;
    struct clock *clock;
    struct archive_hedge hedge;
    /* The remaining members are accessed atomically. */
    uint64_t avoid_until_ms[ARCHIVE_BUCKETS_MAX];
    bool is_down; /* True if the last download could not reach any bucket. */
    bool is_cancelled;
    uint64_t logged_ms;
};

struct cold_download {
    struct archive_range range;
    /* The download succeeds if it returns at least this many bytes. A truncated object may return less than the
     * whole range. */
    uint32_t needed_bytes;
    /* On input, the index of the bucket to try first, unless that bucket is slow or failing. On return, the index of
     * the bucket that supplied the data. */
    size_t bucket;
    /* If true, `bucket` is asked first even if it is slow or failing, and no parallel request goes to the other
     * bucket. */
    bool insists;
    uint64_t tried_ms; /* Set to the monotonic time at which the last request began. */
};

/* Downloads d->range into `out`, and blocks until that is done. Returns ERR_COLD if no bucket supplied the data, and
 * logs the reason. */
MUST_CHECK enum err cold_source_get(struct cold_source *s, struct cold_download *d, struct buf *out);
/* Cancels the requests to the buckets, and disables further retries. */
void cold_source_cancel(struct cold_source *s);
