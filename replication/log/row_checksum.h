/* The checksum of one row, as it is stored. Pure functions.
 *
 * A chunk of a body begins with its own (body.h). Any other row ends with a trailer: crc32c(4) of key and value, and 16
 * bits of that of the key alone, by which a row whose value is damaged still shows where it belongs. */
#pragma once

#include "proto/base/hash.h"
#include "replication/log/key.h"

#define ROW_TRAILER_BYTES 6
#define ROW_GOLDEN 0x9e3779b1u          /* spreads a number over 32 bits */
#define ROW_BYTES_MAX ((size_t)1 << 20) /* a larger size is damage itself, and the bytes are not read */

/* A key and its value as they are stored. */
struct stored_row {
    struct slice key;
    struct slice bytes;
};

static inline bool row_is_chunk(struct slice key)
{
    return key.n == KEY_BODY_BYTES + 4 && key.p[4] == 'B';
}

/* Whether both keys are of chunks of one body. */
static inline bool row_same_body(struct slice a, struct slice b)
{
    return row_is_chunk(a) && row_is_chunk(b) && memcmp(a.p, b.p, KEY_BODY_BYTES) == 0;
}

/* The crc of a key without its replica's number. crc32c goes on from it over the value. */
uint32_t row_key_crc(struct slice rest);
/* What a row with that crc of key and value adds to the digest of a state, which is the sum over its rows. */
uint32_t row_digest_of(uint32_t crc);
uint32_t row_digest(struct slice rest, struct slice value);
void row_trailer_put(uint8_t out[ROW_TRAILER_BYTES], uint32_t replica, uint32_t key_crc, uint32_t crc);
/* The trailer that belongs behind this value. */
void row_trailer_make(uint8_t out[ROW_TRAILER_BYTES], struct slice key, struct slice value);

/* As row_trailer_matches, for a row of possible sizes whose value follows its key. */
static inline bool row_is_sound_in_leaf(struct slice key, struct slice bytes)
{
    const size_t rest_n = key.n - KEY_REPLICA_BYTES;
    const size_t value_n = bytes.n - ROW_TRAILER_BYTES;
    return (crc32c((uint32_t)rest_n, key.p + KEY_REPLICA_BYTES, rest_n + value_n) ^ get_be32(key.p) * ROW_GOLDEN) ==
           get_le32(bytes.p + value_n);
}
/* Of a row with a trailer. *out_crc: of key and value. */
bool row_trailer_matches(const struct stored_row *r, uint32_t *out_crc);
bool row_key_is_sound(const struct stored_row *r);
/* Whether `value` is what the damaged row had: it fits the trailer, or only the trailer is damaged. */
bool row_was(const struct stored_row *damaged, struct slice value);

/* The data's checksum of a chunk. */
uint32_t row_chunk_crc(const uint8_t *key, struct slice data);
/* Of a chunk, or of a row with a trailer. */
bool row_is_sound(const struct stored_row *r);
/* Looks for the one bit whose change makes the row sound, and changes it in place. The data of a chunk is left alone:
 * it is so long that random bytes would pass once in 100,000 times, and it can come from a backup. */
MUST_CHECK bool row_correct(uint8_t *key, size_t key_n, uint8_t *bytes, size_t bytes_n);
