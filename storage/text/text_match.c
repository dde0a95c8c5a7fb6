/* An email can have a needle only if it can have each of the needle's tokens. A word of the needle lies within a word
 * of the vocabulary, or within noise that has all its grams. Ideographs are known by their grams alone. */
#include "storage/text/text_match.h"

#include "proto/base/scope.h"
#include "storage/text/text_block.h"
#include "storage/text/text_find.h"
#include "storage/text/text_query.h"
#include "storage/text/text_token.h"

/* The longest tokens of a needle are looked up, and the first grams of each. More would hardly narrow further. */
#define TOKENS_MAX 4
#define GRAMS_MAX 8
#define IDEOGRAPH_BYTES_MIN 6
/* A token that stands in more words of the average email than this is taken to be in all emails. */
#define POSTINGS_AN_EMAIL 8

struct places {
    uint64_t bits[TEXT_EMAILS_MAX / 64];
};

struct match {
    struct text_segment *segment;
    const struct text_zone_head *head;
    struct text_blobs blobs;
    struct slice needle;
    uint64_t n_postings; /* read for the current token */
    struct buf blob;
    struct buf postings;
};

static void match_fini(struct match *m)
{
    buf_fini(&m->blob);
    buf_fini(&m->postings);
}

/* --- sets of places --- */

static enum err places_add(const struct match *m, struct places *set, uint64_t place)
{
    if (place >= m->segment->head.emails) {
        return ERR_HERE(ERR_CORRUPT);
    }
    set->bits[place / 64] |= UINT64_C(1) << place % 64;
    return OK;
}

/* Returns whether any is left. */
static bool places_keep(struct places *set, const struct places *only)
{
    uint64_t any = 0;
    for (size_t i = 0; i < TEXT_EMAILS_MAX / 64; i++) {
        set->bits[i] &= only->bits[i];
        any |= set->bits[i];
    }
    return any != 0;
}

static enum err places_add_list(struct match *m, uint32_t blob, struct places *set)
{
    uint64_t place;
    TRY(text_segment_blob(m->segment, blob, &m->blob));
    for (struct text_list l = text_list_make(buf_slice(&m->blob)); text_list_next(&l, &place);) {
        TRY(places_add(m, set, place));
    }
    return OK;
}

/* --- grams --- */

static enum err gram_places(struct match *m, uint32_t gram, struct places *set)
{
    unsigned lower_bits = TEXT_GRAM_BITS - m->head->gram_bits;
    uint64_t emails = m->segment->head.emails;
    uint64_t from = (gram & ((UINT32_C(1) << lower_bits) - 1)) * emails;
    uint64_t v;
    TRY(text_segment_blob(m->segment, m->blobs.grams + (gram >> lower_bits), &m->blob));
    for (struct text_list l = text_list_make(buf_slice(&m->blob)); text_list_next(&l, &v) && v < from + emails;) {
        if (v >= from) {
            TRY(places_add(m, set, v - from));
        }
    }
    return OK;
}

static enum err keep_with_grams(struct match *m, const struct text_token *t, struct places *set)
{
    uint32_t grams[GRAMS_MAX];
    size_t n = text_token_grams(t, grams, GRAMS_MAX);
    bool any = true;
    for (size_t i = 0; i < n && any; i++) {
        struct places with = {{0}};
        TRY(gram_places(m, grams[i], &with));
        any = places_keep(set, &with);
    }
    return OK;
}

/* --- words --- */

/* `hit` is where the pattern first is in the block of words, which m->blob holds. */
static enum err add_block(struct match *m, uint32_t number, struct slice pattern, size_t hit, struct places *set)
{
    struct slice words = buf_slice(&m->blob);
    TRY(text_segment_blob(m->segment, m->blobs.postings + number, &m->postings));
    struct text_block block = text_block_make(words, buf_slice(&m->postings));
    while (hit < words.n) {
        uint64_t place;
        TRY(store_required(text_block_next(&block)));
        size_t end = words.n - block.words.n;
        if (hit < end) {
            while (text_block_place(&block, &place)) {
                TRY(places_add(m, set, place));
                m->n_postings++;
            }
            hit = end + text_find(block.words, pattern);
        }
    }
    return OK;
}

/* Where the needle goes on before or behind the word, a word of the text begins or ends there, too. */
static enum err add_with_word(struct match *m, struct slice word, struct places *set)
{
    uint8_t bytes[TEXT_WORD_BYTES_MAX + 2] = {0};
    size_t from = word.p == m->needle.p ? 1 : 0;
    size_t to = word.p + word.n == m->needle.p + m->needle.n ? word.n + 1 : word.n + 2;
    if (word.n > TEXT_WORD_BYTES_MAX) {
        return OK;
    }
    memcpy(bytes + 1, word.p, word.n);
    struct slice pattern = slice_make(bytes + from, to - from);
    m->n_postings = 0;
    for (uint32_t i = 0; i < m->head->word_blocks; i++) {
        if (m->n_postings > (uint64_t)POSTINGS_AN_EMAIL * m->segment->head.emails) {
            memset(set, 0xff, sizeof(*set));
            return OK;
        }
        TRY(text_segment_blob(m->segment, m->blobs.words + i, &m->blob));
        size_t hit = text_find(buf_slice(&m->blob), pattern);
        if (hit < m->blob.len) {
            TRY(add_block(m, i, pattern, hit, set));
        }
    }
    return OK;
}

/* --- needles --- */

/* The longest come first. */
static size_t best_tokens(struct slice needle, struct text_token out[TOKENS_MAX + 1])
{
    struct text_token t;
    size_t n = 0;
    while (text_token_next(&needle, &t)) {
        if (t.ideographs && t.bytes.n < IDEOGRAPH_BYTES_MIN) {
            continue;
        }
        size_t at = n;
        for (; at > 0 && out[at - 1].bytes.n < t.bytes.n; at--) {
            out[at] = out[at - 1];
        }
        out[at] = t;
        n += n < TOKENS_MAX ? 1 : 0;
    }
    return n;
}

bool text_needle_narrows(struct slice text)
{
    struct text_token tokens[TOKENS_MAX + 1];
    return best_tokens(text, tokens) > 0;
}

static enum err token_places(struct match *m, const struct text_token *t, struct places *out)
{
    memset(out, t->ideographs ? 0xff : 0, sizeof(*out));
    if (t->ideographs) {
        return keep_with_grams(m, t, out);
    }
    TRY(places_add_list(m, m->blobs.noisy, out));
    TRY(keep_with_grams(m, t, out));
    return add_with_word(m, t->bytes, out);
}

enum err text_match(struct text_segment *s, enum text_zone zone, struct slice needle, uint64_t bit, uint64_t *answers)
{
    SCOPED(match_fini) struct match m = {.segment = s, .head = &s->head.zones[zone], .needle = needle};
    struct text_token tokens[TOKENS_MAX + 1];
    struct places all;
    size_t n = best_tokens(needle, tokens);
    bool any = true;
    m.blobs = text_blobs_of(&s->head, zone);
    buf_init(&m.blob, TEXT_SEGMENT_BYTES_MAX);
    buf_init(&m.postings, TEXT_SEGMENT_BYTES_MAX);
    memset(&all, 0xff, sizeof(all));
    for (size_t i = 0; i < n && any; i++) {
        struct places with;
        TRY(token_places(&m, &tokens[i], &with));
        any = places_keep(&all, &with);
    }
    TRY(places_add_list(&m, m.blobs.skipped, &all));
    for (uint32_t place = 0; place < s->head.emails; place++) {
        answers[place] |= (all.bits[place / 64] >> place % 64 & 1) * bit;
    }
    return OK;
}
