/* How much mail each domain's users have received and sent in this shard, until the counts go into the outbox.
 *
 * Counts leave in rounds, and within a round in the order of day and domain. So the directory recognises a repeated one
 * by the last that it has taken from the shard. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/usage.pb-c.h"
#include "storage/mailbox/key.h"

#define MAIL_COUNT_DOMAIN_BYTES_MAX 255
#define MAIL_COUNTS_ROW_MAX 10     /* in a row of the outbox, which has KV_CHUNK_BYTES */
#define MAIL_COUNTS_CLOSE_MAX 1000 /* that one entry moves */

enum mail_direction { MAIL_IN, MAIL_OUT };

/* Counts one message for the domain of the user's address, which may lie in the store. */
MUST_CHECK enum err mail_counts_add(const struct store *s, struct slice user, enum mail_direction direction,
                                    uint64_t entry_ms);
/* Counts that are taken later belong to a new round. */
MUST_CHECK enum err mail_counts_round_end(const struct store *s, uint64_t entry_ms);
/* Reads and deletes the first count. End the round in the same entry. ERR_NOTFOUND. */
MUST_CHECK enum err mail_counts_take(const struct store *s, struct arena *arena, Pb__MailCount *out);
/* How many counts there are. */
MUST_CHECK enum err mail_counts_waiting(const struct store *s, uint64_t *out);

/* Whether the directory takes this row of an outbox. */
bool mail_counts_are_valid(const Pb__MailCounts *row);
/* Appends the bytes by which a shard's counts are ordered. */
void mail_count_key(struct key *k, const Pb__MailCount *count);
/* rest: the key behind SHARD_MAIL_COUNTS. */
bool mail_counts_row_valid(struct slice rest, struct slice value);
