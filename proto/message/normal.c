#include "proto/message/normal.h"

#include <stdlib.h>
#include <utf8proc.h>

#include "proto/base/buf.h"
#include "proto/base/scope.h"

/* utf8proc's own allocating calls use malloc; these two work in our memory. */
static enum err normalize(struct arena *a, struct slice in, utf8proc_option_t options, struct slice *out)
{
    utf8proc_ssize_t n = utf8proc_decompose(in.p, (utf8proc_ssize_t)in.n, NULL, 0, options);
    if (n < 0) {
        return ERR_INVAL;
    }
    utf8proc_int32_t *points = arena_calloc(a, (size_t)n + 1, sizeof(*points));
    TRY_ALLOC(points);
    n = utf8proc_decompose(in.p, (utf8proc_ssize_t)in.n, points, n, options);
    if (n >= 0) {
        n = utf8proc_reencode(points, n, options);
    }
    if (n < 0) {
        return ERR_INVAL;
    }
    *out = slice_make(points, (size_t)n);
    return OK;
}

enum err normal_casefold(struct arena *a, struct slice in, struct slice *out)
{
    return normalize(a, in, UTF8PROC_STABLE | UTF8PROC_COMPOSE | UTF8PROC_COMPAT | UTF8PROC_CASEFOLD | UTF8PROC_IGNORE,
                     out);
}

/* --- forms that no version changes --- */

/* Runs of assigned characters of Unicode 14. They hold all below U+10000 that combine, or have a part in a canonical
 * decomposition. Unicode's stability policy fixes the forms of assigned characters. The table must never change. */
static const struct code_range {
    uint16_t first;
    uint16_t last;
} stable_ranges[] = {
    {0x003C, 0x0374}, {0x037E, 0x037E}, {0x0385, 0x038A}, {0x038C, 0x038C}, {0x038E, 0x03A1}, {0x03A5, 0x04F9},
    {0x0591, 0x05C7}, {0x05D0, 0x05EA}, {0x05F2, 0x05F2}, {0x0610, 0x06ED}, {0x0711, 0x074A}, {0x07EB, 0x07F3},
    {0x07FD, 0x082D}, {0x0859, 0x085B}, {0x0898, 0x095F}, {0x09A1, 0x09A2}, {0x09AF, 0x09AF}, {0x09BC, 0x09BE},
    {0x09C7, 0x09C7}, {0x09CB, 0x09CD}, {0x09D7, 0x09D7}, {0x09DC, 0x09DD}, {0x09DF, 0x09DF}, {0x09FE, 0x09FE},
    {0x0A16, 0x0A1C}, {0x0A2B, 0x0A2B}, {0x0A32, 0x0A33}, {0x0A36, 0x0A36}, {0x0A38, 0x0A38}, {0x0A3C, 0x0A3C},
    {0x0A4D, 0x0A4D}, {0x0A59, 0x0A5B}, {0x0A5E, 0x0A5E}, {0x0ABC, 0x0ABC}, {0x0ACD, 0x0ACD}, {0x0B21, 0x0B22},
    {0x0B3C, 0x0B3E}, {0x0B47, 0x0B48}, {0x0B4B, 0x0B4D}, {0x0B56, 0x0B57}, {0x0B5C, 0x0B5D}, {0x0B92, 0x0B94},
    {0x0BBE, 0x0BBE}, {0x0BC6, 0x0BC7}, {0x0BCA, 0x0BCD}, {0x0BD7, 0x0BD7}, {0x0C3C, 0x0C3C}, {0x0C46, 0x0C48},
    {0x0C4D, 0x0C4D}, {0x0C55, 0x0C56}, {0x0CBC, 0x0CC2}, {0x0CC6, 0x0CC8}, {0x0CCA, 0x0CCD}, {0x0CD5, 0x0CD6},
    {0x0D3B, 0x0D3E}, {0x0D46, 0x0D47}, {0x0D4A, 0x0D4D}, {0x0D57, 0x0D57}, {0x0DCA, 0x0DCA}, {0x0DCF, 0x0DCF},
    {0x0DD9, 0x0DDF}, {0x0E38, 0x0E3A}, {0x0E48, 0x0E4B}, {0x0EB8, 0x0EBA}, {0x0EC8, 0x0ECB}, {0x0F18, 0x0F43},
    {0x0F4C, 0x0F69}, {0x0F71, 0x0F93}, {0x0F9C, 0x0FB9}, {0x0FC6, 0x0FC6}, {0x1025, 0x108D}, {0x1100, 0x11C2},
    {0x135D, 0x135F}, {0x1714, 0x1715}, {0x1734, 0x1734}, {0x17D2, 0x17DD}, {0x18A9, 0x18A9}, {0x1939, 0x193B},
    {0x1A17, 0x1A18}, {0x1A60, 0x1A7C}, {0x1A7F, 0x1A7F}, {0x1AB0, 0x1ACE}, {0x1B05, 0x1B44}, {0x1B6B, 0x1B73},
    {0x1BAA, 0x1BF3}, {0x1C37, 0x1C37}, {0x1CD0, 0x1CF9}, {0x1DC0, 0x1F15}, {0x1F18, 0x1F1D}, {0x1F20, 0x1F45},
    {0x1F48, 0x1F4D}, {0x1F50, 0x1F57}, {0x1F59, 0x1F59}, {0x1F5B, 0x1F5B}, {0x1F5D, 0x1F5D}, {0x1F5F, 0x1F7D},
    {0x1F80, 0x1FB4}, {0x1FB6, 0x1FC4}, {0x1FC6, 0x1FD3}, {0x1FD6, 0x1FDB}, {0x1FDD, 0x1FEF}, {0x1FF2, 0x1FF4},
    {0x1FF6, 0x1FFE}, {0x2000, 0x2001}, {0x20D0, 0x20F0}, {0x2126, 0x212B}, {0x2190, 0x232A}, {0x2ADC, 0x2ADD},
    {0x2CEF, 0x2CF1}, {0x2D7F, 0x2D7F}, {0x2DE0, 0x2DFF}, {0x302A, 0x302F}, {0x3046, 0x3094}, {0x3099, 0x30FE},
    {0xA66F, 0xA6F1}, {0xA806, 0xA82C}, {0xA8C4, 0xA8C4}, {0xA8E0, 0xA953}, {0xA9B3, 0xA9C0}, {0xAAB0, 0xAAC1},
    {0xAAF6, 0xAAF6}, {0xABED, 0xABED}, {0xAC00, 0xD7A3}, {0xF900, 0xFA6D}, {0xFA70, 0xFAD9}, {0xFB1D, 0xFB36},
    {0xFB38, 0xFB3C}, {0xFB3E, 0xFB3E}, {0xFB40, 0xFB41}, {0xFB43, 0xFB44}, {0xFB46, 0xFB4E}, {0xFE20, 0xFE2F}};

static int compare_with_range(const void *key, const void *member)
{
    const utf8proc_int32_t *c = key;
    const struct code_range *range = member;
    return (*c > range->last) - (*c < range->first);
}

/* The bytes at the front that are characters of the table, or with `stable` false that are not. ERR_INVAL. */
static enum err span_of(struct slice in, bool stable, size_t *out)
{
    size_t at = 0;
    while (at < in.n) {
        utf8proc_int32_t c;
        utf8proc_ssize_t n = utf8proc_iterate(in.p + at, (utf8proc_ssize_t)(in.n - at), &c);
        if (n < 0) {
            return ERR_INVAL;
        }
        const void *range = bsearch(&c, stable_ranges, sizeof(stable_ranges) / sizeof(stable_ranges[0]),
                                    sizeof(stable_ranges[0]), compare_with_range);
        if ((range != NULL) != stable) {
            break;
        }
        at += (size_t)n;
    }
    *out = at;
    return OK;
}

enum err normal_stable(struct arena *a, struct slice in, enum normal_form form, struct slice *out)
{
    utf8proc_option_t options = UTF8PROC_STABLE | (form == NORMAL_NFC ? UTF8PROC_COMPOSE : UTF8PROC_DECOMPOSE);
    SCOPED_BUF(made, SIZE_MAX / 2);
    for (bool stable = true; in.n > 0; stable = !stable) {
        size_t n;
        TRY(span_of(in, stable, &n));
        struct slice run = slice_sub(in, 0, n);
        if (stable && n > 0) {
            TRY(normalize(a, run, options, &run));
        }
        TRY(buf_append_slice(&made, run));
        in = slice_sub(in, n, in.n);
    }
    const uint8_t *copy = arena_dup(a, buf_slice(&made).p, made.len);
    TRY_ALLOC(copy);
    *out = slice_make(copy, made.len);
    return OK;
}
