#include "storage/text/text_find.h"

#include <string.h>

/* Up to this length a needle may be compared at every place. memmem is linear for all, but slow for short ones. */
#define SHORT_BYTES_MAX 32
#define LANES 16

typedef uint8_t lanes __attribute__((vector_size(LANES)));

static lanes lanes_at(const uint8_t *p)
{
    lanes v;
    memcpy(&v, p, sizeof(v));
    return v;
}

/* `hits` has 0xff for each of eight places from p on where the needle may begin. */
static const uint8_t *first_match(const uint8_t *p, uint64_t hits, struct slice needle)
{
    for (hits &= UINT64_C(0x0101010101010101); hits != 0; hits &= hits - 1) {
        const uint8_t *at = p + __builtin_ctzll(hits) / 8;
        if (memcmp(at, needle.p, needle.n) == 0) {
            return at;
        }
    }
    return NULL;
}

/* Compares the needle's first, middle and last byte at sixteen of the places at a time. */
static const uint8_t *find_short(const uint8_t *p, size_t places, struct slice needle)
{
    size_t middle = needle.n / 2;
    size_t last = needle.n - 1;
    lanes a = (lanes){0} + needle.p[0];
    lanes b = (lanes){0} + needle.p[middle];
    lanes c = (lanes){0} + needle.p[last];
    for (size_t i = 0; i < places; i += LANES) {
        const uint8_t *at = p + (places - i < LANES ? places - LANES : i);
        lanes same = (lanes)((lanes_at(at) == a) & (lanes_at(at + middle) == b) & (lanes_at(at + last) == c));
        uint64_t hits[2];
        memcpy(hits, &same, sizeof(hits));
        for (size_t half = 0; (hits[0] | hits[1]) != 0 && half < 2; half++) {
            const uint8_t *found = first_match(at + 8 * half, hits[half], needle);
            if (found != NULL) {
                return found;
            }
        }
    }
    return NULL;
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
