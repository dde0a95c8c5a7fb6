/* Sixteen octets of text at once, by the compiler's vectors. Octets beyond US-ASCII are negative. */
#pragma once

#include "proto/base/bytes.h"

#define LANES 16

typedef int8_t lanes __attribute__((vector_size(LANES)));

static inline lanes lanes_at(const uint8_t *p)
{
    lanes v;
    memcpy(&v, p, sizeof(v));
    return v;
}

/* Of the result of a comparison: the number of lanes before the first true one. */
static inline size_t lanes_before(lanes found)
{
#ifdef __SSE2__
    typedef char chars __attribute__((vector_size(LANES)));
    return (size_t)__builtin_ctz((unsigned)__builtin_ia32_pmovmskb128((chars)found) | 1u << LANES);
#else
    uint8_t octets[LANES];
    memcpy(octets, &found, sizeof(octets));
    uint64_t low = get_le64(octets);
    uint64_t high = get_le64(octets + 8);
    if ((low | high) == 0) {
        return LANES;
    }
    if (low != 0) {
        return (size_t)__builtin_ctzll(low) / 8;
    }
    return 8 + (size_t)__builtin_ctzll(high) / 8;
#endif
}
