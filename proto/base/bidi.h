/* The characters with which a user's text can rearrange the line that an operator reads. */
#pragma once

#include "proto/base/slice.h"

/* The code point of one well-formed UTF-8 character, if it is a Bidi_Control of Unicode (UAX #9, section 2), one of
 * their deprecated forerunners, or the line or paragraph separator. Otherwise 0. Joiners are none: Persian text and
 * emoji need them. */
static inline uint32_t bidi_control(struct slice character)
{
    if (slice_eq_str(character, "\xd8\x9c")) {
        return 0x061c;
    }
    if (character.n != 3 || character.p[0] != 0xe2) {
        return 0;
    }
    uint32_t c = 0x2000u | (character.p[1] & 0x3fu) << 6 | (character.p[2] & 0x3fu);
    if (c == 0x200e || c == 0x200f || (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x206f)) {
        return c;
    }
    return 0;
}
