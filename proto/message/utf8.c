#include "proto/message/utf8.h"

#include "proto/base/bytes.h"
#include "proto/message/lanes.h"

/* Bytes of the character that starts with b, or 0; and the range its second byte must be in. */
static unsigned char_bytes(uint8_t b, uint8_t *lo, uint8_t *hi)
{
    *lo = b == 0xe0 ? 0xa0 : b == 0xf0 ? 0x90 : 0x80;
    *hi = b == 0xed ? 0x9f : b == 0xf4 ? 0x8f : 0xbf;
    if (b < 0x80) {
        return 1;
    }
    if (b < 0xc2 || b > 0xf4) {
        return 0;
    }
    if (b < 0xe0) {
        return 2;
    }
    if (b < 0xf0) {
        return 3;
    }
    return 4;
}

static size_t ascii_bytes(const uint8_t *p, size_t n)
{
    size_t i = 0;
    if (n > 0 && p[0] >= 0x80) {
        return 0;
    }
    for (; i + LANES <= n; i += LANES) {
        size_t ascii = lanes_before(lanes_at(p + i) < 0);
        if (ascii < LANES) {
            return i + ascii;
        }
    }
    while (i < n && p[i] < 0x80) {
        i++;
    }
    return i;
}

/* How many bytes of the character are there and valid. */
static unsigned good_bytes(const uint8_t *p, size_t n, unsigned want, uint8_t lo, uint8_t hi)
{
    if (n < 2 || p[1] < lo || p[1] > hi) {
        return 1;
    }
    unsigned i = 2;
    while (i < want && i < n && (p[i] & 0xc0) == 0x80) {
        i++;
    }
    return i;
}

size_t utf8_valid_bytes(struct slice s, enum utf8_stop *out_stop)
{
    size_t i = 0;
    for (;;) {
        i += ascii_bytes(s.p + i, s.n - i);
        if (i == s.n) {
            *out_stop = UTF8_END;
            return i;
        }
        uint8_t lo;
        uint8_t hi;
        unsigned want = char_bytes(s.p[i], &lo, &hi);
        *out_stop = UTF8_INVALID;
        if (want == 0) {
            return i;
        }
        unsigned have = good_bytes(s.p + i, s.n - i, want, lo, hi);
        if (have < want) {
            if (have == s.n - i) {
                *out_stop = UTF8_INCOMPLETE;
            }
            return i;
        }
        i += want;
    }
}

size_t utf8_put(uint8_t *to, uint32_t c)
{
    if (c < 0x80) {
        to[0] = (uint8_t)c;
        return 1;
    }
    if (c < 0x800) {
        to[0] = (uint8_t)(0xc0 | c >> 6);
        to[1] = (uint8_t)(0x80 | (c & 0x3f));
        return 2;
    }
    if (c >= 0x10000) {
        put_be32(to, 0xf0808080 | (c >> 18) << 24 | (c >> 12 & 0x3f) << 16 | (c >> 6 & 0x3f) << 8 | (c & 0x3f));
        return 4;
    }
    to[0] = (uint8_t)(0xe0 | c >> 12);
    to[1] = (uint8_t)(0x80 | (c >> 6 & 0x3f));
    to[2] = (uint8_t)(0x80 | (c & 0x3f));
    return 3;
}

size_t utf8_character_bytes(struct slice s)
{
    enum utf8_stop stop;
    if (s.n == 0) {
        return 0;
    }
    size_t n = 1u + (s.p[0] >= 0xc0) + (s.p[0] >= 0xe0) + (s.p[0] >= 0xf0);
    return utf8_valid_bytes(slice_sub(s, 0, n), &stop);
}

bool utf8_is_ascii(struct slice s)
{
    uint64_t bits = 0;
    size_t at = 0;
    for (uint64_t word = 0; at + sizeof(word) <= s.n; at += sizeof(word)) {
        memcpy(&word, s.p + at, sizeof(word));
        bits |= word;
    }
    for (; at < s.n; at++) {
        bits |= s.p[at];
    }
    return (bits & UINT64_C(0x8080808080808080)) == 0;
}
