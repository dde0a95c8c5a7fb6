#include "storage/text/text_find.h"

#include <string.h>

/* Up to this length a needle may be compared at every place. memmem is linear for all, but slow for short ones. */
#define SHORT_BYTES_MAX 32
#define LANES 16

typedef uint8_t lanes __attribute__((vector_size(LANES)));
typedef uint64_t halves __attribute__((vector_size(LANES)));

static lanes lanes_at(const uint8_t *p)
{
    lanes v;
    memcpy(&v, p, sizeof(v));
    return v;
}

/* `same` has 0xff for each place from p on where the needle may begin. */
static const uint8_t *first_match(const uint8_t *p, halves same, struct slice needle)
{
    for (size_t half = 0; half < 2; half++) {
        for (uint64_t hits = same[half] & UINT64_C(0x0101010101010101); hits != 0; hits &= hits - 1) {
            const uint8_t *at = p + 8 * half + __builtin_ctzll(hits) / 8;
            if (memcmp(at, needle.p, needle.n) == 0) {
                return at;
            }
        }
    }
    return NULL;
}

/* The first byte of a character tells little: a script has one or two of them. */
static size_t telling_byte(struct slice needle, size_t at)
{
    return at + (needle.p[at] >= 0xc0 && at + 1 < needle.n);
}

/* Compares a byte at the needle's start, middle and end at sixteen of the places at a time. */
static const uint8_t *find_short(const uint8_t *p, size_t places, struct slice needle)
{
    size_t first = telling_byte(needle, 0);
    size_t middle = telling_byte(needle, needle.n / 2);
    size_t last = needle.n - 1;
    lanes a = (lanes){0} + needle.p[first];
    lanes b = (lanes){0} + needle.p[middle];
    lanes c = (lanes){0} + needle.p[last];
    const uint8_t *last_at = p + places - LANES;
    for (const uint8_t *at = p;; at += LANES) {
        if (at > last_at) {
            at = last_at;
        }
        halves same = (halves)((lanes_at(at + first) == a) & (lanes_at(at + middle) == b) & (lanes_at(at + last) == c));
        const uint8_t *found = NULL;
        if (__builtin_expect((same[0] | same[1]) != 0, 0)) {
            found = first_match(at, same, needle);
        }
        if (found != NULL || at == last_at) {
            return found;
        }
    }
}

size_t text_find(struct slice hay, struct slice needle)
{
    if (hay.n < needle.n) {
        return hay.n;
    }
    size_t places = hay.n - needle.n + 1;
    const uint8_t *found = needle.n <= SHORT_BYTES_MAX && places >= LANES ? find_short(hay.p, places, needle)
                                                                          : memmem(hay.p, hay.n, needle.p, needle.n);
    return found == NULL ? hay.n : (size_t)(found - hay.p);
}
