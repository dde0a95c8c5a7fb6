/* What each tenant had on each day (deploy/docs/operating/usage.md). The records outlast their tenant. One row, a
 * block, has a tenant's records of 32 days, so that a day takes about 15 bytes. */
#pragma once

#include "proto/schema/usage.pb-c.h"
#include "storage/directory/tenants.h"

#define USAGE_KEPT_DAYS 397 /* the longest 13 months */
#define USAGE_SIZES_MAX 200
#define USAGE_PAGE_MAX 500

/* Makes today's record if there is none, and notes the tenant's users. users_before: it has had so many until now. */
MUST_CHECK enum err dir_usage_note_users(const struct store *s, const struct dir_tenant *t, uint64_t users_before,
                                         uint64_t now_ms);
/* The same, with a measurement. */
MUST_CHECK enum err dir_usage_note_size(const struct store *s, const Pb__TenantSize *size, uint64_t now_ms);
/* Before a domain is removed or gets another owner: mail that shards report later still counts for the present one.
 * From LEVEL_LONG_ROUNDS on it is also noted that the domain has had no owner. level: the entry's. */
MUST_CHECK enum err dir_usage_note_owner(const struct store *s, struct slice domain, uint64_t now_ms, uint8_t level);
/* Adds the counts of a valid row. A count is skipped if the shard has sent it or a later one before. */
MUST_CHECK enum err dir_usage_add_mail(const struct store *s, const Pb__MailCounts *row, uint64_t now_ms);

/* When the last day of the oldest block ends. ERR_NOTFOUND. */
MUST_CHECK enum err dir_usage_oldest_ms(const struct store *s, uint64_t *out_ms);
/* Drops a bounded number of that block's rows, if it ends before this time. */
MUST_CHECK enum err dir_usage_drop(const struct store *s, uint64_t before_ms);

MUST_CHECK enum err dir_usage_read(const struct store *s, const Pb__ReadUsageRecords *req, struct arena *arena,
                                   Pb__ReadUsageRecordsResult *out);
/* rest: the key behind DIRECTORY_USAGE. ERR_CORRUPT. */
MUST_CHECK enum err dir_usage_row_check(struct slice rest, struct slice value);
