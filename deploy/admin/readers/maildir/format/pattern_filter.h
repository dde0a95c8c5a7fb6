/* The filters of Dovecot 2.4's variables, on which the modifiers of 2.3 are built too. Pure.
 *
 *     filter   = name ["(" argument *("," argument) ")"] / "%" number
 *     argument = ["-"] number / "'" text "'" / DQUOTE text DQUOTE
 *
 * ERR_INVAL: the filter is unknown, or does not take these arguments or this value. ERR_LIMIT. */
#pragma once

#include "proto/base/slice.h"

#define PATTERN_VALUE_BYTES_MAX 1024

struct pattern_value {
    bool binary;   /* it is a digest or a part of one, and is written in hex digits */
    bool personal; /* it tells the users of a domain apart */
    size_t n;
    uint8_t bytes[PATTERN_VALUE_BYTES_MAX];
};

static inline struct slice pattern_value_slice(const struct pattern_value *v)
{
    return slice_make(v->bytes, v->n);
}

/* The text may lie in the value. */
MUST_CHECK enum err pattern_value_set(struct pattern_value *v, struct slice text);
/* Keeps `length` bytes from `offset` on. Negative numbers count from the end. Both are clamped to the value. */
void pattern_value_cut(struct pattern_value *v, int64_t offset, int64_t length);
/* Puts zeros in front. */
MUST_CHECK enum err pattern_value_pad(struct pattern_value *v, int64_t width);

/* Applies filters that have "|" between them. "%" needs none before it. */
MUST_CHECK enum err pattern_filters_apply(struct slice filters, struct pattern_value *io);
