/* Reads of archived attachments: a cache, and threads that download what a read has missed. The request waits here
 * meanwhile, and takes no reader thread. Any thread; nothing blocks. Without an archive the object is NULL. */
#pragma once

#include "proto/base/clock.h"
#include "storage/archive/archive_buckets.h"
#include "storage/archive/archive_read.h"

struct cold_reads;

struct cold_wait {
    uint64_t until_ms; /* monotonic */
    /* OK: read again. ERR_COLD. ERR_UNAVAILABLE: the node stops. It is called once, maybe at once, under the lock of
     * the cache. */
    void (*done)(void *ctx, void *request, enum err status);
    void *ctx;
    void *request;
};

/* The buckets outlive it. */
MUST_CHECK enum err cold_reads_open(const struct archive_buckets *buckets, uint64_t cache_bytes, struct clock *clock,
                                    struct cold_reads **out);
/* Ends all waits, and refuses later ones. */
void cold_reads_stop(struct cold_reads *c);
void cold_reads_close(struct cold_reads *c);

struct archive_reader cold_reads_reader(struct cold_reads *c);
/* Has the reader's miss downloaded; damaged bytes come from the other bucket. wait may be NULL, and is not called after
 * an error. ERR_OVERLOAD: too many wait, in all or of this account. ERR_COLD, ERR_UNAVAILABLE, ERR_NOMEM. */
MUST_CHECK enum err cold_reads_fetch(struct cold_reads *c, const struct archive_reader *r,
                                     const struct cold_wait *wait);
