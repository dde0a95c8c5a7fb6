/* The objects in the archive's buckets, and which cluster may change them. All that takes `why` blocks, and has the
 * errors of proto/base/bucket.h. */
#pragma once

#include "proto/base/bucket.h"
#include "storage/mailbox/archive_pack.h"

#define ARCHIVE_BUCKETS_MAX 2
#define ARCHIVE_PACKS_PREFIX "packs/"

struct archive_buckets {
    size_t n; /* 0: the archive is off */
    struct bucket *at[ARCHIVE_BUCKETS_MAX];
};

/* "archive.url" or "archive.second_url". */
const char *archive_bucket_name(size_t bucket);
/* Cancels all calls (bucket.cancel). */
void archive_buckets_cancel(const struct archive_buckets *b);
void archive_buckets_close(struct archive_buckets *b);

/* packs/ACCOUNT/ID */
struct archive_object {
    char key[64];
};

struct archive_object archive_object_of(const struct archive_name *pack);
/* False: no pack has this key. */
bool archive_object_parse(const char *key, struct archive_name *out);

/* What the object `owner` says. */
struct archive_claim {
    struct u128 cluster;
    uint64_t claimed_ms;
    bool promoted;
};

/* Gives the latest claim. ERR_AUTHZ, with a reason: this cluster has not claimed all buckets. */
MUST_CHECK enum err archive_claim_read(const struct archive_buckets *b, const struct u128 *cluster,
                                       struct archive_claim *out, struct buf *why);
/* A claim that the cluster has already stays, unless it is forced. ERR_AUTHZ: another cluster has one, and nothing
 * was written. ERR_INVAL: the two buckets are the same. */
MUST_CHECK enum err archive_claim_write(const struct archive_buckets *b, const struct archive_claim *claim, bool force,
                                        struct buf *why);
