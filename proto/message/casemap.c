#include "proto/message/message.h"

#include <pthread.h>
#include <utf8proc.h>

#include "proto/base/bytes.h"

/* The longest full decomposition in Unicode has 18 code points. */
#define DECOMPOSED_MAX 32
#define UTF8_BYTES_MAX 4
/* Room is reserved for several characters at once, not for each one. */
#define STEP_BYTES 256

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
    (void)pthread_once(&two_byte_maps_once, two_byte_maps_fill);
    memcpy(to, two_byte_maps[c].bytes, sizeof(two_byte_maps[c].bytes));
    return two_byte_maps[c].n;
}

/* One character of the input, mapped; *io_i moves behind it. A byte that is no UTF-8 is U+FFFD. */
static size_t map_next(struct slice s, size_t *io_i, uint8_t *to)
{
    uint8_t b = s.p[*io_i];
    if (b < 0x80) {
        (*io_i)++;
        *to = ascii_upper(b);
        return 1;
    }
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

/* Maps eight characters at once if they all are US-ASCII. */
static bool map_ascii(const uint8_t *from, uint8_t *to)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t v = get_le64(from);
    uint64_t lower = (v + ones * (0x80 - 'a')) & ~(v + ones * (0x7f - 'z')) & ones * 0x80;
    put_le64(to, v ^ lower >> 2);
    return (v & ones * 0x80) == 0;
}

static enum err casemap(struct slice utf8, struct buf *out)
{
    size_t i = 0;
    while (i < utf8.n) {
        uint8_t step[STEP_BYTES + DECOMPOSED_MAX * UTF8_BYTES_MAX];
        size_t n = 0;
        while (i < utf8.n && n < STEP_BYTES) {
            if (utf8.n - i >= sizeof(uint64_t) && map_ascii(utf8.p + i, step + n)) {
                i += sizeof(uint64_t);
                n += sizeof(uint64_t);
            } else {
                n += map_next(utf8, &i, step + n);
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
