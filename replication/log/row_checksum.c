#include "replication/log/row_checksum.h"

#define CRC_BYTES 4
#define PLACE_BYTES 14         /* of a chunk: index, ordinal, number */
#define CORRECT_BYTES_MAX 4200 /* the search takes the square of a row's size: 20 ms for these */

uint32_t row_key_crc(struct slice rest)
{
    return crc32c((uint32_t)rest.n, rest.p, rest.n);
}

/* A crc is linear: without mixing, two rows that swap a change would keep their sum too often. */
uint32_t row_digest_of(uint32_t crc)
{
    crc *= ROW_GOLDEN;
    crc = (crc ^ crc >> 15) * 0x85ebca6bu;
    return crc ^ crc >> 13;
}

uint32_t row_digest(struct slice rest, struct slice value)
{
    return row_digest_of(crc32c(row_key_crc(rest), value.p, value.n));
}

static uint16_t key_check(uint32_t replica, uint32_t key_crc)
{
    const uint32_t all = key_crc ^ replica * ROW_GOLDEN;
    return (uint16_t)(all ^ all >> 16);
}

void row_trailer_put(uint8_t out[ROW_TRAILER_BYTES], uint32_t replica, uint32_t key_crc, uint32_t crc)
{
    put_le32(out, crc ^ replica * ROW_GOLDEN);
    put_le16(out + CRC_BYTES, key_check(replica, key_crc));
}

void row_trailer_make(uint8_t out[ROW_TRAILER_BYTES], struct slice key, struct slice value)
{
    const uint32_t key_crc = row_key_crc(key_without_replica(key));
    row_trailer_put(out, get_be32(key.p), key_crc, crc32c(key_crc, value.p, value.n));
}

static bool has_trailer(const struct stored_row *r)
{
    return r->key.n >= KEY_HEAD_BYTES && r->key.n <= KV_KEY_BYTES_MAX && r->bytes.n >= ROW_TRAILER_BYTES &&
           r->bytes.n <= ROW_BYTES_MAX;
}

bool row_trailer_matches(const struct stored_row *r, uint32_t *out_crc)
{
    if (!has_trailer(r)) {
        return false;
    }
    const uint8_t *rest = r->key.p + KEY_REPLICA_BYTES;
    const size_t rest_n = r->key.n - KEY_REPLICA_BYTES;
    const size_t value_n = r->bytes.n - ROW_TRAILER_BYTES;
    if (rest + rest_n == r->bytes.p) { /* as in a leaf of LMDB */
        *out_crc = crc32c((uint32_t)rest_n, rest, rest_n + value_n);
    } else {
        *out_crc = crc32c(row_key_crc(slice_make(rest, rest_n)), r->bytes.p, value_n);
    }
    return get_le32(r->bytes.p + value_n) == (*out_crc ^ get_be32(r->key.p) * ROW_GOLDEN);
}

static bool has_key_check(const struct stored_row *r)
{
    return get_le16(r->bytes.p + r->bytes.n - 2) ==
           key_check(get_be32(r->key.p), row_key_crc(key_without_replica(r->key)));
}

bool row_key_is_sound(const struct stored_row *r)
{
    uint32_t crc;
    return has_trailer(r) && (has_key_check(r) || row_trailer_matches(r, &crc));
}

bool row_was(const struct stored_row *damaged, struct slice value)
{
    uint8_t trailer[ROW_TRAILER_BYTES];
    if (!has_trailer(damaged) || damaged->bytes.n != value.n + ROW_TRAILER_BYTES) {
        return false;
    }
    row_trailer_make(trailer, damaged->key, value);
    return memcmp(trailer, damaged->bytes.p + value.n, CRC_BYTES) == 0 ||
           (slice_eq(value, slice_sub(damaged->bytes, 0, value.n)) && row_key_is_sound(damaged));
}

uint32_t row_chunk_crc(const uint8_t *key, struct slice data)
{
    return crc32c(crc32c(0, key + KEY_HEAD_BYTES, PLACE_BYTES), data.p, data.n);
}

bool row_is_sound(const struct stored_row *r)
{
    uint32_t crc;
    if (!row_is_chunk(r->key)) {
        return row_trailer_matches(r, &crc);
    }
    return r->bytes.n > CRC_BYTES && r->bytes.n <= KV_CHUNK_BYTES &&
           get_le32(r->bytes.p) == row_chunk_crc(r->key.p, slice_sub(r->bytes, CRC_BYTES, r->bytes.n));
}

/* A high bit of the replica's number changes the crc by one bit, so the key's own check has to decide. */
static bool is_whole(const struct stored_row *r)
{
    return row_is_sound(r) && (row_is_chunk(r->key) || has_key_check(r));
}

static bool correct_within(const struct stored_row *r, uint8_t *p, size_t n)
{
    for (size_t bit = 0; bit < 8 * n; bit++) {
        p[bit / 8] ^= (uint8_t)(1u << bit % 8);
        if (is_whole(r)) {
            return true;
        }
        p[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    return false;
}

bool row_correct(uint8_t *key, size_t key_n, uint8_t *bytes, size_t bytes_n)
{
    const struct stored_row r = {slice_make(key, key_n), slice_make(bytes, bytes_n)};
    if (bytes_n > CORRECT_BYTES_MAX) {
        return false;
    }
    return correct_within(&r, key, key_n) || (!row_is_chunk(r.key) && correct_within(&r, bytes, bytes_n));
}
