#include "storage/text/text_list.h"

/* The best parameter for gaps at random is near the logarithm of their mean. */
static unsigned parameter_for(uint64_t gaps, size_t n)
{
    uint64_t mean = gaps / n;
    return mean == 0 ? 0 : 63 - (unsigned)__builtin_clzll(mean);
}

enum err text_list_put(const uint32_t *numbers, size_t n, struct buf *out)
{
    if (n == 0) {
        return OK;
    }
    uint64_t gaps = (uint64_t)numbers[n - 1] + 1 - n;
    unsigned k = parameter_for(gaps, n);
    size_t room = (TEXT_LIST_K_BITS + (gaps >> k) + n * (k + 1)) / 8 + sizeof(uint64_t);
    uint8_t *p;
    TRY(buf_reserve(out, room, &p));
    memset(p, 0, room);
    p[0] = (uint8_t)k;
    size_t bit = TEXT_LIST_K_BITS;
    for (size_t i = 0; i < n; i++) {
        uint64_t gap = i == 0 ? numbers[0] : numbers[i] - numbers[i - 1] - 1;
        uint64_t code = (gap & ((UINT64_C(1) << k) - 1)) << 1 | 1;
        bit += gap >> k;
        put_le64(p + bit / 8, p[bit / 8] | code << bit % 8);
        bit += k + 1;
    }
    buf_commit(out, (bit + 7) / 8);
    return OK;
}
