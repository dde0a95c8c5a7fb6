/* Reports to other domains that are not sent yet, the oldest day first, and the rows of those for DMARC.
 *
 * Senders decide what is counted, so space is rationed by bytes. A report has a bound. The first half of a day's space
 * is first come, first served. The second half is divided evenly among groups of domains, by a hash of their last two
 * labels: somebody who invents any number of subdomains uses up the share of one group only. */
#pragma once

#include "proto/schema/report.pb-c.h"
#include "storage/directory/directory.h"

/* Apply goes by these bounds, so changing one takes a new level. */
#define DIR_REPORT_DAYS 7
#define DIR_REPORT_BYTES_MAX (2u * 1024 * 1024)
#define DIR_REPORT_FREE_BYTES (128u * 1024 * 1024) /* the first half */
#define DIR_REPORT_GROUPS 1024
#define DIR_REPORT_ALL_GROUPS 0xffff

/* Its kind is known, and its domain is short and printable ASCII. Takes NULL. */
bool dir_report_valid(const Pb__Report *report);
/* It is whole, small enough, and has no fields that are not known here. */
bool dir_dmarc_count_valid(const Pb__DmarcCount *count);

/* Both make the report if it is the first count. What finds no room is left out, which is no error. */
MUST_CHECK enum err dir_report_add_messages(const struct store *s, struct arena *a, const Pb__DmarcCount *count);
MUST_CHECK enum err dir_report_add_sessions(const struct store *s, struct arena *a, uint32_t day, const char *domain,
                                            uint64_t sessions);

/* `which` is valid, and names day, kind and domain. ERR_NOTFOUND. */
MUST_CHECK enum err dir_report_get(const struct store *s, struct arena *a, const Pb__Report *which, Pb__Report **out);
/* With its rows. Nothing happens when there is none. */
MUST_CHECK enum err dir_report_del(const struct store *s, const Pb__Report *which);
/* Removes some of what is older than DIR_REPORT_DAYS: more than one operation can add. */
MUST_CHECK enum err dir_reports_trim(const struct store *s, struct arena *a, uint32_t today);

/* For a scan of DIRECTORY_REPORTS; `rest` is a key behind that prefix. ERR_CORRUPT. */
MUST_CHECK enum err dir_report_decode(struct slice rest, struct slice value, struct arena *a, Pb__Report **out);
/* The prefix of the rows of a DMARC report. */
void dir_report_rows_key(struct key *k, const struct store *s, const Pb__Report *report);
/* ERR_CORRUPT. */
MUST_CHECK enum err dir_report_row_decode(struct slice value, struct arena *a, Pb__DmarcRow **out);
