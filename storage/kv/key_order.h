/* The order of keys: that of slice_cmp, and LMDB's default. A search compares a dozen short keys, and for those the
 * call of memcmp costs more than the comparison. */
#pragma once

#include "proto/base/bytes.h"
#include "proto/base/slice.h"

static inline int key_order(struct slice a, struct slice b)
{
    const size_t n = a.n < b.n ? a.n : b.n;
    if (n < sizeof(uint64_t)) {
        return slice_cmp(a, b);
    }
    const size_t last = n - sizeof(uint64_t); /* this word may overlap the one before it */
    size_t at = 0;
    while (get_le64(a.p + at) == get_le64(b.p + at)) {
        if (at == last) {
            return (a.n > b.n) - (a.n < b.n);
        }
        at = at + sizeof(uint64_t) < last ? at + sizeof(uint64_t) : last;
    }
    return get_be64(a.p + at) < get_be64(b.p + at) ? -1 : 1;
}
