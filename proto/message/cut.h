/* Shortens text for people to read, without leaving half a character or half an encoded word. Pure. */
#pragma once

#include "proto/base/slice.h"

/* The first bytes_max bytes at most, ending between two characters of UTF-8. */
static inline struct slice msg_cut_text(struct slice text, size_t bytes_max)
{
    size_t n = bytes_max;
    while (n > 0 && n < text.n && bytes_max - n < 3 && (text.p[n] & 0xc0) == 0x80) {
        n--;
    }
    return slice_sub(text, 0, n);
}

/* The same for a field's value that is not decoded yet: an encoded word (RFC 2047) is taken whole or not at all. It is
 * in word.c. */
struct slice msg_cut_header(struct slice value, size_t bytes_max);
