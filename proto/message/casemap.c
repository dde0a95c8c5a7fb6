#include "proto/message/message.h"

#include <pthread.h>
#include <utf8proc.h>

#include "proto/base/minmax.h"
#include "proto/message/lanes.h"

/* The longest full decomposition in Unicode has 18 code points. */
#define DECOMPOSED_MAX 32
#define UTF8_BYTES_MAX 4
/* Room is reserved for several characters at once, not for each one. */
#define STEP_BYTES 1024

/* RFC 5051, 2: simple titlecase mapping, then the full decomposition with the tags ignored. */
static size_t map_char(utf8proc_int32_t c, uint8_t *to)
{
    utf8proc_int32_t parts[DECOMPOSED_MAX];
    int boundary = 0;
    utf8proc_ssize_t n = utf8proc_decompose_char(utf8proc_totitle(c), parts, DECOMPOSED_MAX,
                                                 UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT, &boundary);
    size_t bytes = 0;
    for (utf8proc_ssize_t i = 0; i < n && i < DECOMPOSED_MAX; i++) {
        bytes += (size_t)utf8proc_encode_char(parts[i], to + bytes);
    }
    return bytes;
}

/* What the characters of two bytes become: accented Latin, Greek, Cyrillic, Hebrew and Arabic. */
static struct {
    uint8_t bytes[7];
    uint8_t n; /* 0: it does not fit, or the two bytes are no character */
} two_byte_maps[0x800];
static pthread_once_t two_byte_maps_once = PTHREAD_ONCE_INIT;

static void two_byte_maps_fill(void)
{
    for (utf8proc_int32_t c = 0x80; c < 0x800; c++) {
        uint8_t mapped[DECOMPOSED_MAX * UTF8_BYTES_MAX];
        size_t n = map_char(c, mapped);
        if (n <= sizeof(two_byte_maps[c].bytes)) {
            memcpy(two_byte_maps[c].bytes, mapped, n);
            two_byte_maps[c].n = (uint8_t)n;
        }
    }
}

/* 0 unless the text begins with a character of that table. */
static size_t map_two_bytes(struct slice s, uint8_t *to)
{
    if (s.n < 2 || (s.p[0] & 0xe0) != 0xc0 || (s.p[1] & 0xc0) != 0x80) {
        return 0;
    }
    size_t c = (size_t)(s.p[0] & 0x1f) << 6 | (s.p[1] & 0x3f);
    memcpy(to, two_byte_maps[c].bytes, sizeof(two_byte_maps[c].bytes));
    return two_byte_maps[c].n;
}

/* One character that is not US-ASCII, mapped; *io_i moves behind it. A byte that is no UTF-8 is U+FFFD. */
static size_t map_next(struct slice s, size_t *io_i, uint8_t *to)
{
    size_t mapped = map_two_bytes(slice_sub(s, *io_i, s.n), to);
    if (mapped > 0) {
        *io_i += 2;
        return mapped;
    }
    utf8proc_int32_t c;
    utf8proc_ssize_t n = utf8proc_iterate(s.p + *io_i, (utf8proc_ssize_t)(s.n - *io_i), &c);
    if (n <= 0) {
        (*io_i)++;
        return map_char(0xfffd, to);
    }
    *io_i += (size_t)n;
    return map_char(c, to);
}

/* Maps the US-ASCII at the front of n octets, which are at least LANES, in whole lanes. Returns how much that was. */
static size_t map_ascii(const uint8_t *from, size_t n, uint8_t *to)
{
    size_t at = 0;
    for (; n - at >= LANES; at += LANES) {
        lanes v = lanes_at(from + at);
        lanes upper = v ^ ((v >= 'a') & (v <= 'z') & 0x20);
        memcpy(to + at, &upper, sizeof(upper));
        size_t ascii = lanes_before(v < 0);
        if (ascii < LANES) {
            return at + ascii;
        }
    }
    return at;
}

static enum err casemap(struct slice utf8, struct buf *out)
{
    size_t i = 0;
    (void)pthread_once(&two_byte_maps_once, two_byte_maps_fill);
    while (i < utf8.n) {
        uint8_t step[STEP_BYTES + DECOMPOSED_MAX * UTF8_BYTES_MAX];
        size_t n = 0;
        while (i < utf8.n && n < STEP_BYTES) {
            if (utf8.p[i] >= 0x80) {
                n += map_next(utf8, &i, step + n);
            } else if (utf8.n - i >= LANES && utf8.p[i + 1] < 0x80) {
                size_t ascii = map_ascii(utf8.p + i, size_min(utf8.n - i, STEP_BYTES + LANES - n), step + n);
                i += ascii;
                n += ascii;
            } else {
                step[n++] = ascii_upper(utf8.p[i++]);
            }
        }
        TRY(buf_append(out, step, n));
    }
    return OK;
}

enum err msg_casemap(struct slice utf8, struct buf *out)
{
    size_t before = out->len;
    enum err e = casemap(utf8, out);
    if (e != OK) {
        buf_truncate(out, before);
    }
    return e;
}
