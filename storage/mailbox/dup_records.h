/* An account's duplicate records, as in Pigeonhole's duplicate database: what its Sieve scripts remember for a time,
 * such as whom a vacation reply has gone to. Quota warnings and the spam counter use them too, and in account 0 OpSend.
 * A record is found by its key, and an index lists the records by expiry. An expired one counts as missing, also while
 * its rows are still there. Keys have OUTCOME_KEY_BYTES. */
#pragma once

#include "proto/mail/outcome.h"
#include "storage/mailbox/key.h"

#define DUP_RECORDS_MAX 100000 /* of an account */
#define DUP_RECORD_TIME_KEY_BYTES (8 + OUTCOME_KEY_BYTES)

struct dup_record_row {
    uint64_t expires_ms;
    uint64_t message; /* that left it */
    uint32_t count;   /* 1 for a plain duplicate record */
    uint32_t counts;  /* 1: it is a counter */
};

/* *out is all zero for a duplicate record that is missing, or has expired. */
MUST_CHECK enum err dup_record_get(const struct store *s, struct account_id a, const uint8_t *key, uint64_t now_ms,
                                   struct dup_record_row *out);
/* Adds or replaces a duplicate record. If the account has DUP_RECORDS_MAX of them, the one that expires first makes
 * room. A counter is passed over then, so that a flood of records does not lift a limit. */
MUST_CHECK enum err dup_record_put(const struct store *s, struct account_id a, const uint8_t *key,
                                   const struct dup_record_row *row);
/* Drops up to `max` expired records. */
MUST_CHECK enum err dup_records_expire(const struct store *s, struct account_id a, uint64_t now_ms, size_t max);
/* When the first duplicate record expires; UINT64_MAX if there is none. */
MUST_CHECK enum err dup_records_first_end(const struct store *s, struct account_id a, uint64_t *out_ms);
/* How many duplicate records have rows. */
MUST_CHECK enum err dup_records_total(const struct store *s, struct account_id a, uint32_t *out);
/* The key of a duplicate record's row in the index. */
void dup_record_time_key(struct key *k, const struct store *s, struct account_id a, const uint8_t *key,
                         uint64_t expires_ms);
