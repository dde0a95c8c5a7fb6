/* Requests are idempotent (ARCHITECTURE, section 6): what an entry answered is recorded under its request id, in the
 * account that the request is about, and a retry gets the same answer. Refusals, and requests that found nothing to do,
 * are recorded as well: a late duplicate must not act on what others did since (deploy/docs/adr/0005).
 *
 * Records lie in buckets of five minutes of entry time. Finding one takes a few point reads, and dropping old ones is a
 * range delete from the front, without an index by time. The account's row bounds the buckets that can hold records. */
#pragma once

#include "storage/mailbox/row.h"

#define DEDUPE_BUCKET_MS 300000u
#define DEDUPE_MS_DEFAULT 900000u
/* Buckets ahead of the entry's own in which a record may lie: the clocks of two leaders that accept a request differ by
 * at most twice the five minutes that a request may be off. */
#define DEDUPE_BUCKETS_AHEAD 2u

/* Appends the recorded value. */
MUST_CHECK enum err dedupe_find(const struct store *s, struct account_id a, const struct account_row *row,
                                uint64_t entry_ms, uint64_t dedupe_ms, const struct u128 *request_id,
                                struct buf *result, bool *out_found);
/* The same for a record of any age, as long as it has not been dropped. ERR_NOTFOUND. */
MUST_CHECK enum err dedupe_find_any(const struct store *s, struct account_id a, const struct u128 *request_id,
                                    struct buf *result);
/* Changes row's bucket bounds. */
MUST_CHECK enum err dedupe_put(const struct store *s, struct account_id a, struct account_row *row, uint64_t entry_ms,
                               const struct u128 *request_id, struct slice value);
/* Sets row's bucket bounds from the records that are there. */
MUST_CHECK enum err dedupe_bounds_find(const struct store *s, struct account_id a, struct account_row *row);
bool dedupe_expiry_due(const struct account_row *row, uint64_t entry_ms, uint64_t dedupe_ms);
/* Drops up to `max` rows that are too old. */
MUST_CHECK enum err dedupe_expire(const struct store *s, struct account_id a, struct account_row *row,
                                  uint64_t entry_ms, uint64_t dedupe_ms, uint32_t max);
