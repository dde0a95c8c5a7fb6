/* What Unicode says of one code point. */
#pragma once

#include <stdint.h>

enum unicode_kind {
    UNICODE_CONTROL, /* also what is not assigned */
    UNICODE_LETTER,
    UNICODE_MARK, /* belongs to the character before it: an accent, or a later part of a Hangul syllable */
    UNICODE_NUMBER,
    UNICODE_SIGN, /* punctuation and symbols */
    UNICODE_SPACE
};

enum unicode_kind unicode_kind_of(uint32_t c);
/* The simple mappings, of one code point to one. */
uint32_t unicode_title(uint32_t c);
uint32_t unicode_lower(uint32_t c);
