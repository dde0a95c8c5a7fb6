/* Hexadecimal digits. Readers take both cases. */
#pragma once

#include "proto/base/slice.h"

#define HEX_DIGITS_LOWER "0123456789abcdef"

/* The digit for the lowest four bits. */
static inline char hex_lower(unsigned v)
{
    return HEX_DIGITS_LOWER[v & 15];
}

static inline char hex_upper(unsigned v)
{
    return "0123456789ABCDEF"[v & 15];
}

/* 0 to 15, or -1 for a byte that is no digit. */
static inline int hex_value(uint8_t c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }
    c |= 32;
    if (c >= 'a' && c <= 'f') {
        return c - 'a' + 10;
    }
    return -1;
}

/* The octet of the two digits at text.p[at], or -1 if there are not two. */
int hex_octet(struct slice text, size_t at);

/* Writes 2 * bytes.n digits in lower case, and no NUL. */
void hex_encode(struct slice bytes, char *out);
/* Writes text.n / 2 bytes. False: the text is not made of pairs of digits, and `out` means nothing. */
bool hex_decode(struct slice text, uint8_t *out);
