/* What OpAppend.line_end_bytes says: POP3 ends the last line of a message, and counts that in its size. */
#pragma once

#include <stdint.h>

/* How many bytes of CRLF a message lacks that ends in this byte. */
static inline uint32_t line_end_missing(uint8_t last)
{
    if (last == '\n') {
        return 0;
    }
    if (last == '\r') {
        return 1;
    }
    return 2;
}
