/* Ascending numbers as Rice-coded gaps. The bits are little-endian: five for the parameter k, then for each number the
 * gap's upper part as that many zeros and a one, and its lower k bits. Zeros fill the last byte. The empty list has no
 * bytes. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/bytes.h"

#define TEXT_LIST_K_BITS 5

/* Appends the list of n strictly ascending numbers. */
MUST_CHECK enum err text_list_put(const uint32_t *numbers, size_t n, struct buf *out);

/* Reads any bytes. The numbers ascend; the caller checks their range. */
struct text_list {
    struct slice bytes;
    size_t bit;
    unsigned k;
    uint64_t next; /* the smallest number that can follow */
};

static inline struct text_list text_list_make(struct slice bytes)
{
    struct text_list l = {bytes, TEXT_LIST_K_BITS, bytes.n == 0 ? 0 : bytes.p[0] & ((1u << TEXT_LIST_K_BITS) - 1), 0};
    return l;
}

/* At least 57 bits from the reader's place on. Behind the end they are zeros. */
static inline uint64_t text_list_peek(const struct text_list *l)
{
    size_t at = l->bit / 8;
    uint64_t bits = 0;
    if (at + sizeof(bits) <= l->bytes.n) {
        bits = get_le64(l->bytes.p + at);
    } else if (at < l->bytes.n) {
        memcpy(&bits, l->bytes.p + at, l->bytes.n - at);
    }
    return bits >> l->bit % 8;
}

/* False at the end. */
static inline bool text_list_next(struct text_list *l, uint64_t *out)
{
    size_t start = l->bit;
    uint64_t bits;
    while ((bits = text_list_peek(l)) == 0) {
        if (l->bit / 8 >= l->bytes.n) {
            return false;
        }
        l->bit += 56;
    }
    l->bit += (size_t)__builtin_ctzll(bits) + 1;
    uint64_t upper = l->bit - 1 - start;
    *out = l->next + (upper << l->k | (text_list_peek(l) & ((UINT64_C(1) << l->k) - 1)));
    l->bit += l->k;
    l->next = *out + 1;
    return true;
}
