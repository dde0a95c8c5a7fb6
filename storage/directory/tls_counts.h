/* How TLS with other domains' servers went: a row for each day, domain, policy, host and result, the oldest day first.
 */
#pragma once

#include "proto/schema/tls_report.pb-c.h"
#include "storage/directory/directory.h"

/* Apply drops rows by these bounds, so changing one takes a new level. */
#define DIR_TLS_COUNT_DAYS 7
#define DIR_TLS_COUNT_ROWS_MAX 100000

/* It has a domain, and its texts are short and printable ASCII. */
bool dir_tls_count_valid(const Pb__TlsCount *count);
/* The fields that LEVEL_REPORTS has brought are within their bounds. */
bool dir_tls_count_details_valid(const Pb__TlsCount *count);
/* Adds the sessions of a valid count to its row. */
MUST_CHECK enum err dir_tls_count_add(const struct store *s, struct arena *a, const Pb__TlsCount *count);
/* Removes up to `budget` of the oldest rows, while they are too old or too many. */
MUST_CHECK enum err dir_tls_counts_trim(const struct store *s, uint32_t today, uint32_t budget);
MUST_CHECK enum err dir_tls_counts_rows(const struct store *s, uint32_t *out);

/* For a scan of DIRECTORY_TLS_COUNTS; `rest` is a key behind that prefix. ERR_CORRUPT. */
struct slice dir_tls_count_domain(struct slice rest);
MUST_CHECK enum err dir_tls_count_decode(struct slice rest, struct slice value, struct arena *a, Pb__TlsCount **out);
