#include "frontend/smtp/smtp_text.h"

/* 0: no sequence begins with this byte. */
static size_t length_by_first(uint8_t c)
{
    if (c < 0x80) {
        return 1;
    }
    if (c < 0xc2 || c >= 0xf5) {
        return 0;
    }
    if (c < 0xe0) {
        return 2;
    }
    return c < 0xf0 ? 3 : 4;
}

size_t smtp_utf8_length(struct slice s)
{
    if (s.n == 0) {
        return 0;
    }
    uint8_t c = s.p[0];
    size_t n = length_by_first(c);
    if (n == 0 || s.n < n) {
        return 0;
    }
    for (size_t i = 1; i < n; i++) {
        if ((s.p[i] & 0xc0) != 0x80) {
            return 0;
        }
    }
    bool overlong = (c == 0xe0 && s.p[1] < 0xa0) || (c == 0xf0 && s.p[1] < 0x90);
    bool surrogate = c == 0xed && s.p[1] > 0x9f;
    bool beyond = c == 0xf4 && s.p[1] > 0x8f;
    if (overlong || surrogate || beyond) {
        return 0;
    }
    return n;
}

bool smtp_is_ascii(struct slice s)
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
