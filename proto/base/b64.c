#include "proto/base/b64.h"

#include "proto/base/scope.h"

/* 64 for what is not in the alphabet. */
static uint32_t value(uint8_t c)
{
    if (c >= 'A' && c <= 'Z') {
        return (uint32_t)(c - 'A');
    }
    if (c >= 'a' && c <= 'z') {
        return (uint32_t)(c - 'a' + 26);
    }
    if (c >= '0' && c <= '9') {
        return (uint32_t)(c - '0' + 52);
    }
    if (c == '+') {
        return 62;
    }
    if (c == '/') {
        return 63;
    }
    return 64;
}

/* Decodes a group with `digits` digits, the rest of the 4 being padding. ERR_INVAL when the unused bits are not
 * zero. */
static enum err quad(const uint8_t *p, size_t digits, uint32_t *out_bits)
{
    uint32_t bits = 0;
    for (size_t i = 0; i < 4; i++) {
        uint32_t v = i < digits ? value(p[i]) : 0;
        if (v > 63) {
            return ERR_INVAL;
        }
        bits = bits << 6 | v;
    }
    uint32_t unused = (1U << 8 * (4 - digits)) - 1;
    if ((bits & unused) != 0) {
        return ERR_INVAL;
    }
    *out_bits = bits;
    return OK;
}

static size_t padding(struct slice in)
{
    if (in.n == 0 || in.p[in.n - 1] != '=') {
        return 0;
    }
    if (in.p[in.n - 2] == '=') {
        return 2;
    }
    return 1;
}

enum err b64_decode(struct buf *out, struct slice in)
{
    if (in.n % 4 != 0) {
        return ERR_INVAL;
    }
    size_t pad = padding(in);
    size_t n = in.n / 4 * 3 - pad;
    uint8_t *to;
    TRY(buf_reserve(out, n, &to));
    for (size_t i = 0; i < in.n; i += 4) {
        size_t digits = 4;
        uint32_t bits = 0;
        if (in.n - i == 4) {
            digits -= pad;
        }
        TRY(quad(in.p + i, digits, &bits));
        for (size_t k = 0; k + 1 < digits; k++, to++) {
            *to = (uint8_t)(bits >> (16 - 8 * k));
        }
    }
    buf_commit(out, n);
    return OK;
}

/* The digit of base64 for one of base64url, and a blank for those that only base64 has. */
static uint8_t digit_of_url(uint8_t c)
{
    if (c == '-') {
        return '+';
    }
    if (c == '_') {
        return '/';
    }
    if (c == '+' || c == '/' || c == '=') {
        return ' ';
    }
    return c;
}

enum err b64url_decode(struct buf *out, struct slice in)
{
    uint8_t *to;
    const size_t n = (in.n + 3) / 4 * 4;
    SCOPED_BUF(text, n + 1);
    TRY(buf_reserve(&text, n + 1, &to));
    memset(to, '=', n);
    for (size_t i = 0; i < in.n; i++) {
        to[i] = digit_of_url(in.p[i]);
    }
    return b64_decode(out, slice_make(to, n));
}

enum err b64_encode(struct buf *out, struct slice in)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    size_t n = (in.n + 2) / 3 * 4;
    uint8_t *to;
    TRY(buf_reserve(out, n, &to));
    for (size_t at = 0; at < in.n; at += 3) {
        struct slice group = slice_sub(in, at, at + 3);
        uint32_t bits = 0;
        for (size_t i = 0; i < group.n; i++) {
            bits |= (uint32_t)group.p[i] << (16 - 8 * i);
        }
        for (size_t i = 0; i < 4; i++, to++) {
            *to = (uint8_t)(i <= group.n ? alphabet[bits >> (18 - 6 * i) & 63] : '=');
        }
    }
    buf_commit(out, n);
    return OK;
}
