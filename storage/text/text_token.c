#include "storage/text/text_token.h"

#include "proto/base/minmax.h"

#define IDEOGRAPH_BYTES 3
#define GRAM_CHARACTERS 4
/* Grams beyond US-ASCII have this many values of their own. Scripts without spaces have a gram for every character, and
 * fewer values take less space. */
#define WIDE_GRAMS (UINT32_C(1) << 15)
#define ASCII_GRAMS ((UINT32_C(1) << TEXT_GRAM_BITS) - WIDE_GRAMS)

/* Joiners are + - / = and _. */
const uint8_t text_byte_kinds[256] = {
    0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, /* 0x00 */
    0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 4, 0, 4, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 0, 0, 0, 4, 0, 0, /* 0x20 */
    0, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 0, 0, 0, 0, 4, /* 0x40 */
    0, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 0, 0, 0, 0, 0, /* 0x60 */
    1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, /* 0x80 */
    1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, /* 0xa0 */
    1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, /* 0xc0 */
    1, 1, 1, 2, 2, 2, 2, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 0, /* 0xe0 */
};

/* For each letter a bit for the letters that often follow it, from A on: the 360 most frequent pairs in words of
 * English and of ten other languages of Europe. */
static const uint32_t followers[26] = {
    0x3feffff, /* A: ABCDEFGHIJKLMNOPRSTUVWXYZ */
    0x1164913, /* B: ABEILORSUY */
    0x31e4d95, /* C: ACEHIKLORSTUYZ */
    0x1166959, /* D: ADEGILNORSUY */
    0x3ffffff, /* E: ABCDEFGHIJKLMNOPQRSTUVWXYZ */
    0x01e4931, /* F: AEFILORSTU */
    0x01669d1, /* G: AEGHILNORSU */
    0x11e4911, /* H: AEILORSTUY */
    0x3beff7f, /* I: ABCDEFGIJKLMNOPRSTUVXYZ */
    0x0104111, /* J: AEIOU */
    0x01e6d91, /* K: AEHIKLNORSTU */
    0x13cfd7f, /* L: ABCDEFGIKLMNOPSTUVY */
    0x014f913, /* M: ABEILMNOPSU */
    0x33c7fff, /* N: ABCDEFGHIJKLMNOSTUVYZ */
    0x37effff, /* O: ABCDEFGHIJKLMNOPRSTUVWYZ */
    0x01ec991, /* P: AEHILOPRSTU */
    0x0100000, /* Q: U */
    0x37efdff, /* R: ABCDEFGHIKLMNOPRSTUVWYZ */
    0x35cfdb5, /* S: ACEFHIKLMNOPSTUWYZ */
    0x15e7995, /* T: ACEHILMNORSTUWY */
    0x23eff7f, /* U: ABCDEFGIJKLMNOPRSTUVZ */
    0x0104111, /* V: AEIOU */
    0x1066191, /* W: AEHINORSY */
    0x0088111, /* X: AEIPT */
    0x01cf915, /* Y: ACEILMNOPSTU */
    0x3104111, /* Z: AEIOUYZ */
};

bool text_token_next(struct slice *io_rest, struct text_token *out)
{
    struct slice s = *io_rest;
    size_t from = 0;
    while (from < s.n && (text_byte_kinds[s.p[from]] & (TEXT_BYTE_WORD | TEXT_BYTE_IDEOGRAPH)) == 0) {
        from++;
    }
    if (from == s.n) {
        return false;
    }
    uint8_t kind = text_byte_kinds[s.p[from]];
    size_t step = kind == TEXT_BYTE_IDEOGRAPH ? IDEOGRAPH_BYTES : 1;
    size_t to = from;
    while (to < s.n && text_byte_kinds[s.p[to]] == kind) {
        to += step;
    }
    to = size_min(to, s.n);
    out->bytes = slice_make(s.p + from, to - from);
    out->ideographs = kind == TEXT_BYTE_IDEOGRAPH;
    *io_rest = slice_make(s.p + to, s.n - to);
    return true;
}

/* Whether two characters, given by their first bytes, often stand together in a word or a number. This has no branches,
 * which random text would mislead. */
static inline unsigned usual_pair(uint8_t a, uint8_t b)
{
    unsigned first = (unsigned)a - 'A';
    unsigned second = (unsigned)b - 'A';
    unsigned letters = (unsigned)(first < 26) & (unsigned)(second < 26);
    unsigned digits = (unsigned)((unsigned)a - '0' < 10) & (unsigned)((unsigned)b - '0' < 10);
    return (letters & followers[first * letters] >> second % 32) | digits | (unsigned)(a | b) >> 7;
}

static uint32_t gram_of(const uint8_t *p, size_t n)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < n; i++) {
        hash = (hash + p[i]) * UINT64_C(0x9e3779b97f4a7c15);
    }
    hash = (hash ^ hash >> 29) * UINT64_C(0xbf58476d1ce4e5b9) >> 32;
    if (n == GRAM_CHARACTERS) {
        return (uint32_t)(hash * ASCII_GRAMS >> 32);
    }
    return ASCII_GRAMS + (uint32_t)(hash * WIDE_GRAMS >> 32);
}

static size_t ideograph_grams(struct slice s, uint32_t *out, size_t room)
{
    const size_t pair = (size_t)2 * IDEOGRAPH_BYTES;
    size_t n = 0;
    for (size_t i = 0; i + pair <= s.n && n < room; i += IDEOGRAPH_BYTES) {
        out[n++] = gram_of(s.p + i, pair);
    }
    return n;
}

static size_t word_grams(struct slice s, uint32_t *out, size_t room)
{
    size_t starts[GRAM_CHARACTERS] = {0}; /* of the last characters, as a ring */
    size_t usual = 0;                     /* pairs in a row */
    size_t n = 0;
    uint8_t before = 0;
    for (size_t i = 0, c = 0; i < s.n && n < room; c++) {
        uint8_t first = s.p[i];
        starts[c % GRAM_CHARACTERS] = i;
        do {
            i++;
        } while (i < s.n && (s.p[i] & 0xc0) == 0x80);
        usual = (usual + 1) * (usual_pair(before, first) & (unsigned)(c > 0));
        before = first;
        if (usual >= GRAM_CHARACTERS - 1) {
            size_t from = starts[(c + 1) % GRAM_CHARACTERS];
            out[n++] = gram_of(s.p + from, i - from);
        }
    }
    return n;
}

size_t text_token_grams(const struct text_token *t, uint32_t *out, size_t room)
{
    return t->ideographs ? ideograph_grams(t->bytes, out, room) : word_grams(t->bytes, out, room);
}

/* Half of the pairs in base64 or in hexadecimal digits are unusual. */
bool text_looks_random(struct slice run)
{
    size_t unusual = 0;
    if (run.n < TEXT_RANDOM_BYTES_MIN) {
        return false;
    }
    for (size_t i = 1; i < run.n && unusual * 4 < run.n; i++) {
        unsigned in_word = text_byte_kinds[run.p[i - 1]] & text_byte_kinds[run.p[i]] & TEXT_BYTE_WORD;
        unusual += in_word & ~usual_pair(run.p[i - 1], run.p[i]);
    }
    return unusual * 4 >= run.n;
}
