/* Reads packed records. Every row of a FETCH ENVELOPE comes by here. */
#include "proto/pack/record.h"

#include <lz4.h>

#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/pack/record_layout.h"

_Static_assert(MSG_LACKS_ENVELOPE == 1 && MSG_LACKS_BODYSTRUCTURE == 2 && MSG_LACKS_PARTS == 4,
               "these bits are on disk");

struct head {
    uint64_t numbers[NUMBERS];
    size_t sections_bytes;
    struct slice dictionary;
    struct slice front;
    struct slice back;
    uint32_t front_crc;
};

/* Most numbers have one byte or two, and reader_varint takes several times as long for them. */
static uint64_t read_number(struct reader *in)
{
    const uint8_t *p = in->p;
    if (in->end - p >= 2 && p[0] < 0x80) {
        in->p += 1;
        return p[0];
    }
    if (in->end - p >= 2 && p[1] < 0x80 && p[1] != 0) {
        in->p += 2;
        return (p[0] & 0x7fu) | (uint64_t)p[1] << 7;
    }
    return reader_varint(in);
}

/* What msg_record_decode asks of a plain record, and that each number fits its field. */
static bool numbers_are_sound(const uint64_t n[NUMBERS])
{
    const uint64_t *bytes = n + NUMBER_SECTION_BYTES;
    uint64_t short_ones = n[NUMBER_SENT_ZONE] | n[NUMBER_PARTS];
    for (size_t i = 0; i < SECTIONS; i++) {
        short_ones |= bytes[i];
    }
    return n[NUMBER_CODING] < CODINGS && n[NUMBER_FLAGS] < 2 * (uint64_t)FLAG_OLDER && short_ones <= UINT16_MAX &&
           (n[NUMBER_SIZE] | n[NUMBER_LINES]) <= UINT32_MAX && n[NUMBER_HEADER_BYTES] <= n[NUMBER_SIZE] &&
           n[NUMBER_PARTS] > 0 && n[NUMBER_PARTS] * RECORD_PART_BYTES <= bytes[SECTION_PARTS];
}

static bool blocks_are_sound(const struct head *h)
{
    size_t stored_bytes = h->front.n + h->back.n;
    if (RECORD_FIXED_BYTES + h->dictionary.n + h->sections_bytes > PACK_RECORD_RAW_MAX) {
        return false;
    }
    if (h->numbers[NUMBER_CODING] == CODING_PLAIN) {
        return h->front.n == h->numbers[NUMBER_SECTION_BYTES + SECTION_ENVELOPE] && stored_bytes == h->sections_bytes;
    }
    return stored_bytes <= h->sections_bytes;
}

/* Checks all but the back block, whose bytes it does not touch. */
static enum err head_parse(struct slice packed, struct head *h)
{
    if (packed.n <= (size_t)2 * CHECKSUM_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct slice inner = slice_sub(packed, CHECKSUM_BYTES, packed.n - CHECKSUM_BYTES);
    struct reader in = reader_make(inner);
    for (size_t i = 0; i < NUMBERS; i++) {
        h->numbers[i] = read_number(&in);
    }
    if (in.failed || !numbers_are_sound(h->numbers) || h->numbers[NUMBER_FRONT_BYTES] > reader_left(&in)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    h->front = slice_make(in.p, h->numbers[NUMBER_FRONT_BYTES]);
    h->back = slice_make(in.p + h->front.n, reader_left(&in) - h->front.n);
    h->dictionary = pack_record_dictionaries[u64_minus(h->numbers[NUMBER_CODING], CODING_COMPRESSED)];
    h->sections_bytes = 0;
    for (size_t i = 0; i < SECTIONS; i++) {
        h->sections_bytes += h->numbers[NUMBER_SECTION_BYTES + i];
    }
    h->front_crc = crc32c(0, inner.p, inner.n - h->back.n);
    if (h->front_crc != get_le32(packed.p) || !blocks_are_sound(h)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static enum err back_check(const struct head *h)
{
    if (crc32c(h->front_crc, h->back.p, h->back.n) != get_le32(h->back.p + h->back.n)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static struct msg_record record_of(const uint64_t n[NUMBERS])
{
    return (struct msg_record){
        .size_bytes = (uint32_t)n[NUMBER_SIZE],
        .header_bytes = (uint32_t)n[NUMBER_HEADER_BYTES],
        .lines = (uint32_t)n[NUMBER_LINES],
        .sent_s = zigzag_get(n[NUMBER_SENT]),
        .sent_zone_min = (int16_t)zigzag_get(n[NUMBER_SENT_ZONE]),
        .has_attachment = (n[NUMBER_FLAGS] & FLAG_HAS_ATTACHMENT) != 0,
        .lacks = (unsigned)(n[NUMBER_FLAGS] & FLAGS_LACKS),
        .older = (n[NUMBER_FLAGS] & FLAG_OLDER) != 0,
        .headers_cut = n[NUMBER_HEADERS_CUT],
        .n_parts = (uint32_t)n[NUMBER_PARTS],
    };
}

enum err pack_record_check(struct slice packed, struct msg_record *out, size_t *out_raw_bytes)
{
    struct head h;
    TRY(head_parse(packed, &h));
    TRY(back_check(&h));
    *out = record_of(h.numbers);
    if (out_raw_bytes != NULL) {
        *out_raw_bytes = RECORD_FIXED_BYTES + h.sections_bytes;
    }
    return OK;
}

enum err pack_threading_parse(struct slice threading, struct msg_record *io_record)
{
    if (threading.n < THREADING_FIXED_BYTES || threading.n > (size_t)PACK_THREADING_BYTES_MAX || threading.n % 8 != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    io_record->message_id = get_le64(threading.p);
    io_record->base_subject = get_le64(threading.p + 8);
    io_record->references = slice_sub(threading, THREADING_FIXED_BYTES, threading.n);
    return OK;
}

/* How many sections a reader gets. An ENVELOPE that lacks something is made again from the other sections. */
static size_t sections_for(enum pack_need need, const struct msg_record *r)
{
    if (need == PACK_NEED_ALL || r->older || r->lacks != 0) {
        return SECTIONS;
    }
    if (need == PACK_NEED_HEADERS) {
        return SECTION_HEADERS + 1;
    }
    return SECTION_ENVELOPE + 1;
}

/* LZ4 is up to twice as fast when the dictionary lies right before its output, so scratch keeps a copy. The length
 * tells which dictionary that is. */
static enum err room_behind_dictionary(const struct head *h, struct buf *scratch, uint8_t **out)
{
    if (scratch->len != h->dictionary.n) {
        buf_reset(scratch);
        TRY(buf_append_slice(scratch, h->dictionary));
    }
    return buf_reserve(scratch, h->sections_bytes, out);
}

/* Decodes a block of exactly `bytes`. It may refer to the history_bytes before out. */
static bool block_decode(struct slice block, size_t history_bytes, uint8_t *out, size_t bytes)
{
    return LZ4_decompress_safe_usingDict((const char *)block.p, (char *)out, (int)block.n, (int)bytes,
                                         (const char *)out - history_bytes, (int)history_bytes) == (int)bytes;
}

/* The same for the first `bytes` of a block. */
static bool block_decode_start(struct slice block, size_t history_bytes, uint8_t *out, size_t bytes)
{
    return LZ4_decompress_safe_partial_usingDict((const char *)block.p, (char *)out, (int)block.n, (int)bytes,
                                                 (int)bytes, (const char *)out - history_bytes,
                                                 (int)history_bytes) == (int)bytes;
}

/* Writes the first n_sections to out, which lies behind the dictionary. */
static bool sections_decode(const struct head *h, size_t n_sections, uint8_t *out)
{
    const uint64_t *bytes = h->numbers + NUMBER_SECTION_BYTES;
    size_t front_bytes = bytes[SECTION_ENVELOPE];
    size_t history_bytes = h->dictionary.n + front_bytes;
    if (!block_decode(h->front, h->dictionary.n, out, front_bytes)) {
        return false;
    }
    if (n_sections == SECTIONS) {
        return block_decode(h->back, history_bytes, out + front_bytes, h->sections_bytes - front_bytes);
    }
    return n_sections <= SECTION_HEADERS ||
           block_decode_start(h->back, history_bytes, out + front_bytes, bytes[SECTION_HEADERS]);
}

/* *out: the first n_sections, one behind the other. */
static enum err sections_get(const struct head *h, size_t n_sections, struct buf *scratch, const uint8_t **out)
{
    uint8_t *p;
    if (n_sections > SECTION_HEADERS) {
        TRY(back_check(h));
    }
    if (h->numbers[NUMBER_CODING] == CODING_PLAIN) {
        *out = h->front.p;
        return OK;
    }
    TRY(room_behind_dictionary(h, scratch, &p));
    if (!sections_decode(h, n_sections, p)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = p;
    return OK;
}

enum err pack_record_unpack(struct slice packed, enum pack_need need, struct buf *scratch, struct msg_record *out)
{
    struct head h;
    TRY(head_parse(packed, &h));
    *out = record_of(h.numbers);
    if (need == PACK_NEED_NUMBERS) {
        return OK;
    }
    size_t n_sections = sections_for(need, out);
    const uint8_t *p;
    TRY(sections_get(&h, n_sections, scratch, &p));
    for (enum section i = 0; i < n_sections; i++) {
        *section_of(out, i) = slice_make(p, h.numbers[NUMBER_SECTION_BYTES + i]);
        p += h.numbers[NUMBER_SECTION_BYTES + i];
    }
    return OK;
}

enum err pack_record_expand(struct slice packed, struct buf *scratch, struct buf *out)
{
    struct msg_record r;
    TRY(pack_record_unpack(packed, PACK_NEED_ALL, scratch, &r));
    return msg_record_write(&r, out);
}
