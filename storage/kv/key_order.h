/* Compares keys in the same order as slice_cmp and LMDB's default comparison, but inline. A search compares about a
 * dozen short keys, and for those a call to memcmp costs more than the comparison itself.
 *
 * Guarantees: The result has the same sign as that of slice_cmp. No byte outside the two keys is read.
 *
 * Threads: The function has no state, so any thread may call it.
 *
 * Failures: The function cannot fail. */
#pragma once

#include "proto/base/bytes.h"
#include "proto/base/slice.h"

static inline int key_order(struct slice a, struct slice b)
{
    const size_t n = a.n < b.n ? a.n : b.n;
    if (n < sizeof(uint64_t)) {
        return slice_cmp(a, b);
    }
    /* Offset of the last word, which may overlap the previous word. */
    const size_t last = n - sizeof(uint64_t);
    size_t at = 0;
    while (get_le64(a.p + at) == get_le64(b.p + at)) {
        if (at == last) {
            return (a.n > b.n) - (a.n < b.n);
        }
        at = at + sizeof(uint64_t) < last ? at + sizeof(uint64_t) : last;
    }
    return get_be64(a.p + at) < get_be64(b.p + at) ? -1 : 1;
}
