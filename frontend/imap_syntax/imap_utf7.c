#include "frontend/imap_syntax/imap_utf7.h"

static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+,";

static bool is_direct(uint32_t c)
{
    return c >= 0x20 && c <= 0x7e;
}

static int digit(uint8_t c)
{
    const char *at = c == 0 ? NULL : memchr(alphabet, c, 64);
    if (at == NULL) {
        return -1;
    }
    return (int)(at - alphabet);
}

static enum err put_utf8(struct buf *out, uint32_t c)
{
    uint8_t b[4];
    size_t n = 0;
    if (c < 0x80) {
        b[n++] = (uint8_t)c;
    } else if (c < 0x800) {
        b[n++] = (uint8_t)(0xc0 | c >> 6);
    } else if (c < 0x10000) {
        b[n++] = (uint8_t)(0xe0 | c >> 12);
        b[n++] = (uint8_t)(0x80 | (c >> 6 & 0x3f));
    } else {
        b[n++] = (uint8_t)(0xf0 | c >> 18);
        b[n++] = (uint8_t)(0x80 | (c >> 12 & 0x3f));
        b[n++] = (uint8_t)(0x80 | (c >> 6 & 0x3f));
    }
    if (c >= 0x80) {
        b[n++] = (uint8_t)(0x80 | (c & 0x3f));
    }
    return buf_append(out, b, n);
}

/* One UTF-16 unit; *io_high keeps a first surrogate. */
static enum err put_unit(struct buf *out, uint32_t unit, uint32_t *io_high)
{
    bool low = unit >= 0xdc00 && unit <= 0xdfff;
    if (low != (*io_high != 0)) {
        return ERR_INVAL;
    }
    if (low) {
        uint32_t c = 0x10000 + ((*io_high - 0xd800) << 10) + (unit - 0xdc00);
        *io_high = 0;
        return put_utf8(out, c);
    }
    if (unit >= 0xd800 && unit <= 0xdbff) {
        *io_high = unit;
        return OK;
    }
    if (unit == 0 || is_direct(unit)) {
        return ERR_INVAL;
    }
    return put_utf8(out, unit);
}

/* After '&': base64 of UTF-16BE up to '-'. Left-over bits must be zero and fewer than a digit's. */
static enum err decode_shifted(struct slice in, size_t *io_at, struct buf *out)
{
    uint32_t bits = 0;
    unsigned n_bits = 0;
    uint32_t high = 0;
    size_t at = *io_at;
    for (; at < in.n && in.p[at] != '-'; at++) {
        int d = digit(in.p[at]);
        if (d < 0) {
            return ERR_INVAL;
        }
        bits = (bits << 6 | (uint32_t)d) & 0x3fffff;
        n_bits += 6;
        if (n_bits >= 16) {
            n_bits -= 16;
            TRY(put_unit(out, bits >> n_bits & 0xffff, &high));
        }
    }
    if (at == in.n || high != 0 || n_bits >= 6 || (bits & ((1u << n_bits) - 1)) != 0) {
        return ERR_INVAL;
    }
    *io_at = at + 1;
    return OK;
}

enum err imap_utf7_decode(struct slice in, struct buf *out_utf8)
{
    size_t at = 0;
    bool shifted = false; /* "&..-&..-" would be two forms of one name */
    while (at < in.n) {
        uint8_t c = in.p[at++];
        if (!is_direct(c)) {
            return ERR_INVAL;
        }
        bool ampersand = c == '&' && at < in.n && in.p[at] == '-'; /* "&-" */
        if (c != '&' || ampersand) {
            shifted = false;
            at += ampersand;
            TRY(buf_append_u8(out_utf8, c));
            continue;
        }
        if (shifted) {
            return ERR_INVAL;
        }
        shifted = true;
        TRY(decode_shifted(in, &at, out_utf8));
    }
    return OK;
}

/* Of the sequence that begins with this byte; 0: none does. */
static size_t utf8_length(uint8_t first)
{
    if (first < 0x80) {
        return 1;
    }
    if (first < 0xc2 || first >= 0xf5) {
        return 0;
    }
    if (first < 0xe0) {
        return 2;
    }
    return first < 0xf0 ? 3 : 4;
}

/* Length of the sequence at p and its code point; 0 for anything that is not shortest-form UTF-8. */
static size_t get_utf8(const uint8_t *p, size_t n, uint32_t *out)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    size_t len = utf8_length(p[0]);
    if (len == 0 || len > n) {
        return 0;
    }
    uint32_t c = len == 1 ? p[0] : p[0] & (0xffu >> (len + 1));
    for (size_t i = 1; i < len; i++) {
        if ((p[i] & 0xc0) != 0x80) {
            return 0;
        }
        c = c << 6 | (p[i] & 0x3fu);
    }
    if (c < least[len] || c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff)) {
        return 0;
    }
    *out = c;
    return len;
}

struct shift {
    struct buf *out;
    uint32_t bits;
    unsigned n_bits;
    bool on;
};

static enum err shift_unit(struct shift *s, uint32_t unit)
{
    s->bits = s->bits << 16 | unit;
    s->n_bits += 16;
    while (s->n_bits >= 6) {
        s->n_bits -= 6;
        TRY(buf_append_u8(s->out, (uint8_t)alphabet[s->bits >> s->n_bits & 0x3f]));
    }
    return OK;
}

static enum err shift_put(struct shift *s, uint32_t c)
{
    if (!s->on) {
        s->on = true;
        s->n_bits = 0;
        TRY(buf_append_u8(s->out, '&'));
    }
    if (c < 0x10000) {
        return shift_unit(s, c);
    }
    TRY(shift_unit(s, 0xd800 + ((c - 0x10000) >> 10)));
    return shift_unit(s, 0xdc00 + ((c - 0x10000) & 0x3ff));
}

static enum err shift_end(struct shift *s)
{
    if (!s->on) {
        return OK;
    }
    s->on = false;
    if (s->n_bits > 0) {
        TRY(buf_append_u8(s->out, (uint8_t)alphabet[s->bits << (6 - s->n_bits) & 0x3f]));
    }
    return buf_append_u8(s->out, '-');
}

enum err imap_utf7_encode(struct slice utf8, struct buf *out)
{
    struct shift s = {.out = out};
    size_t at = 0;
    while (at < utf8.n) {
        uint32_t c;
        size_t n = get_utf8(utf8.p + at, utf8.n - at, &c);
        if (n == 0) {
            return ERR_INVAL;
        }
        at += n;
        if (!is_direct(c)) {
            TRY(shift_put(&s, c));
            continue;
        }
        TRY(shift_end(&s));
        TRY(buf_append_u8(out, (uint8_t)c));
        if (c == '&') {
            TRY(buf_append_u8(out, '-'));
        }
    }
    return shift_end(&s);
}
