/* This module serves reads of archived attachments. It keeps a cache, and runs threads that download the data that a
 * read did not find there. Meanwhile the request waits in this module without occupying a reader thread. On a node
 * without an archive, the struct cold_reads pointer is NULL.
 *
 * Guarantees: Each accepted wait is completed exactly once. One account can use at most 4 of the 16 download
 * threads, and the number of pending downloads and waits is limited, both in total and per account.
 *
 * Threads: Any thread may call these functions. One lock protects the cache and the downloads. Only cold_reads_close
 * waits for the download threads.
 *
 * Failures: A wait ends with ERR_COLD if its download fails or its deadline passes, and with ERR_UNAVAILABLE if the
 * node stops. Data that a reader found damaged is dropped from the cache, and downloaded from the other bucket if
 * there is one. */
#pragma once

#include "proto/base/clock.h"
#include "storage/archive/archive_buckets.h"
#include "storage/archive/archive_read.h"

struct cold_reads;

struct cold_wait {
    uint64_t until_ms; /* When to stop waiting for the download, on the monotonic clock. */
    /* Called once when the wait for a download ends, possibly before cold_reads_fetch returns, and with the cache's
     * lock held. `status` is OK if the read should be repeated, ERR_COLD if the data could not be downloaded in
     * time, and ERR_UNAVAILABLE if the node is stopping. */
    void (*done)(void *ctx, void *request, enum err status);
    void *ctx;
    void *request;
};

/* Creates the cache of archived attachments, and starts the download threads. `buckets` must outlive *out. */
MUST_CHECK enum err cold_reads_open(const struct archive_buckets *buckets, uint64_t cache_bytes, struct clock *clock,
                                    struct cold_reads **out);
/* Cancels the downloads from the archive, fails all requests that wait for them with ERR_UNAVAILABLE, and makes
 * later calls to cold_reads_fetch fail. `c` may be NULL. */
void cold_reads_stop(struct cold_reads *c);
void cold_reads_close(struct cold_reads *c);

/* Returns a reader that copies archived data from the cache, and fails with ERR_COLD if the data is not cached. */
struct archive_reader cold_reads_reader(struct cold_reads *c);
/* Schedules the download of the byte range that the reader `r` did not find in the cache. If the reader found
 * damaged data, the range is downloaded from the archive's other bucket. `wait` may be NULL, and its callback is not
 * called if this function fails. Returns ERR_OVERLOAD if too many downloads and waiting requests are pending, in
 * total or for this account. Returns ERR_COLD if there is no archive or `r` has recorded no cache miss,
 * ERR_UNAVAILABLE if the node is stopping, and ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err cold_reads_fetch(struct cold_reads *c, const struct archive_reader *r,
                                     const struct cold_wait *wait);
