/* UTF-8 validation (RFC 3629). */
#pragma once

#include "proto/base/slice.h"

#define UTF8_REPLACEMENT "\xef\xbf\xbd"
#define UTF8_REPLACEMENT_BYTES 3

enum utf8_stop { UTF8_END, UTF8_INVALID, UTF8_INCOMPLETE };

/* The valid bytes at the front; out_stop says what ends them. UTF8_INCOMPLETE: the rest can become a character. */
size_t utf8_valid_bytes(struct slice s, enum utf8_stop *out_stop);
/* The length of the character at the front; 0 when no valid one is there. */
size_t utf8_character_bytes(struct slice s);
bool utf8_is_ascii(struct slice s);
/* Writes the 1 to 4 bytes of a code point. */
size_t utf8_put(uint8_t *to, uint32_t c);
