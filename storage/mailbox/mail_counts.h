/* How much mail each domain's users have received and sent in this shard, until the counts go into the outbox.
 *
 * Counts leave in rounds, and within a round in the order of day and domain. So the directory recognises a repeated one
 * by the last that it has taken from the shard.
 *
 * From LEVEL_LONG_ROUNDS on a round can last a day (storage/driver/count_rounds.h). A count therefore consists of
 * periods of five minutes, by which the directory divides it if the domain has changed its owner meanwhile. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/usage.pb-c.h"
#include "storage/mailbox/key.h"

#define MAIL_COUNT_DOMAIN_BYTES_MAX 255
#define MAIL_COUNT_PERIOD_MS (5 * 60 * 1000)
#define MAIL_COUNTS_ROW_MAX 10     /* in a row of the outbox, which has KV_CHUNK_BYTES */
#define MAIL_COUNTS_CLOSE_MAX 1000 /* that one entry moves */

enum mail_direction { MAIL_IN, MAIL_OUT };

struct mail_count_period {
    uint64_t first_ms;
    uint64_t mail_in;
    uint64_t mail_out;
};

/* Counts one message for the domain of the user's address, which may lie in the store. level: the entry's. */
MUST_CHECK enum err mail_counts_add(const struct store *s, struct slice user, enum mail_direction direction,
                                    uint64_t entry_ms, uint8_t level);
/* Counts that are taken later belong to a new round. next_ms: as in OpMailCountsClose. */
MUST_CHECK enum err mail_counts_round_end(const struct store *s, uint64_t entry_ms, uint64_t next_ms);
/* The time before which the current round is not to end. 0: it may end at any time. */
MUST_CHECK enum err mail_counts_next_ms(const struct store *s, uint64_t *out_ms);
/* Reads and deletes the first count. End the round in the same entry. ERR_NOTFOUND. ERR_LIMIT: the count stays, because
 * its domain and its earlier periods have more than bytes_max. */
MUST_CHECK enum err mail_counts_take(const struct store *s, struct arena *arena, size_t bytes_max, Pb__MailCount *out);
/* How many counts there are. */
MUST_CHECK enum err mail_counts_waiting(const struct store *s, uint64_t *out);

/* Whether the directory takes this row of an outbox. */
bool mail_counts_are_valid(const Pb__MailCounts *row);
/* The number of periods of a valid count, which is at least 1, and one of them. The oldest comes first. */
size_t mail_count_periods(const Pb__MailCount *count);
struct mail_count_period mail_count_period_at(const Pb__MailCount *count, size_t i);
/* Appends the bytes by which a shard's counts are ordered. */
void mail_count_key(struct key *k, const Pb__MailCount *count);
/* rest: the key behind SHARD_MAIL_COUNTS. */
bool mail_counts_row_valid(struct slice rest, struct slice value);
