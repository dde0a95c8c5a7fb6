/* Computes and verifies the checksum of a single stored row, for the checked store (kv_checked.h).
 *
 * A chunk of a mail body begins with its own checksum (body.h). Every other row ends with a trailer: a crc32c (4
 * bytes) of the key and value, and a 16-bit checksum of the key alone. The second checksum shows that a row is in
 * the right place even if its value is damaged.
 *
 * Guarantees: A trailer covers the whole key, including the replica number. A chunk's checksum and row_digest omit
 * the replica number, so they are the same on every replica.
 *
 * Threads: The functions have no state, so any thread may call them. row_correct can take about 20 ms.
 *
 * Failures: The verifying functions return false for a damaged row, including a row with impossible sizes. Only
 * row_is_sound_in_leaf needs the caller to check the sizes first. */
#pragma once

#include "proto/base/hash.h"
#include "replication/log/key.h"

#define ROW_TRAILER_BYTES 6
#define ROW_GOLDEN 0x9e3779b1u /* Multiplier that spreads a number over 32 bits. */
/* Maximum size of a row's value. A larger value counts as damaged, and is not read. */
#define ROW_BYTES_MAX ((size_t)1 << 20)

/* A row as the underlying store has it: the key, and the value including its checksum. */
struct stored_row {
    struct slice key;
    struct slice bytes;
};

static inline bool row_is_chunk(struct slice key)
{
    return key.n == KEY_BODY_BYTES + 4 && key.p[4] == 'B';
}

/* Returns true if `a` and `b` are both keys of chunks of the same mail body. */
static inline bool row_same_body(struct slice a, struct slice b)
{
    return row_is_chunk(a) && row_is_chunk(b) && memcmp(a.p, b.p, KEY_BODY_BYTES) == 0;
}

/* Returns the CRC of `rest`, a key without its replica number. Continuing crc32c from this result over the value
 * yields the row's CRC. */
uint32_t row_key_crc(struct slice rest);
/* Returns what a row whose key and value have the CRC `crc` contributes to the state digest, which is the checksum
 * of a replica's whole state. The digest is the sum of the contributions of all state rows. */
uint32_t row_digest_of(uint32_t crc);
uint32_t row_digest(struct slice rest, struct slice value);
void row_trailer_put(uint8_t out[ROW_TRAILER_BYTES], uint32_t replica, uint32_t key_crc, uint32_t crc);
/* Computes the checksum trailer that must follow `value` in the row with `key`. */
void row_trailer_make(uint8_t out[ROW_TRAILER_BYTES], struct slice key, struct slice value);

/* Returns true if the row's checksum trailer matches its key and value. This is a faster row_trailer_matches for a
 * row whose sizes are known to be valid, and whose value directly follows its key in memory. */
static inline bool row_is_sound_in_leaf(struct slice key, struct slice bytes)
{
    const size_t rest_n = key.n - KEY_REPLICA_BYTES;
    const size_t value_n = bytes.n - ROW_TRAILER_BYTES;
    return (crc32c((uint32_t)rest_n, key.p + KEY_REPLICA_BYTES, rest_n + value_n) ^ get_be32(key.p) * ROW_GOLDEN) ==
           get_le32(bytes.p + value_n);
}
/* Returns true if the checksum trailer of row `r` matches the row's key and value. *out_crc is then the CRC of the
 * key and value. */
bool row_trailer_matches(const struct stored_row *r, uint32_t *out_crc);
/* Returns true if the key checksum in the trailer of row `r` shows that the key is intact, even if the value is
 * damaged. */
bool row_key_is_sound(const struct stored_row *r);
/* Returns true if `value` is the value that the row `damaged` originally had: either `value` matches the row's
 * stored checksum, or it equals the stored value and only the checksum is damaged. */
bool row_was(const struct stored_row *damaged, struct slice value);

/* Returns the checksum of one chunk of a mail body. It covers the chunk's `data`, and the part of the row key `key`
 * that identifies the chunk: the log entry's index, the body's ordinal within that entry, and the chunk's number
 * within the body. */
uint32_t row_chunk_crc(const uint8_t *key, struct slice data);
/* Returns true if the checksum of row `r` is correct. `r` must be a mail body chunk, or a row that ends with a
 * checksum trailer. */
bool row_is_sound(const struct stored_row *r);
/* Searches for a single bit in the key or value whose flip makes the row's checksum correct, and flips it in place.
 * Returns false if there is no such bit. The data of a mail body chunk is not searched. That data is so long that
 * the search would wrongly accept random bytes once in 100,000 times, and it can be restored from a backup instead. */
MUST_CHECK bool row_correct(uint8_t *key, size_t key_n, uint8_t *bytes, size_t bytes_n);
