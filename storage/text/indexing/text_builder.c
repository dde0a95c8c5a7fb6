#include "storage/text/indexing/text_builder.h"

#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define SLOTS_MIN 1024
#define SLOT_WORD (2 * TEXT_WORDS_MAX - 1) /* the bits of a slot that name the word */

enum err text_numbers_grow(struct text_numbers *v)
{
    size_t room = size_max(v->room + v->room / 2, 256);
    uint32_t *grown = mem_realloc(v->at, room * sizeof(*grown));
    TRY_ALLOC(grown);
    v->at = grown;
    v->room = room;
    return OK;
}

void text_numbers_fini(struct text_numbers *v)
{
    mem_free(v->at);
    *v = (struct text_numbers){.n = 0};
}

void text_builder_init(struct text_builder *b)
{
    *b = (struct text_builder){.numbers.n = 0};
    buf_init(&b->ids, TEXT_SEGMENT_BYTES_MAX);
    for (unsigned z = 0; z < TEXT_ZONES; z++) {
        buf_init(&b->zones[z].spellings, TEXT_SEGMENT_BYTES_MAX);
        b->zones[z].seed = hash_table_key(&z, sizeof(z));
    }
}

void text_builder_fini(struct text_builder *b)
{
    text_numbers_fini(&b->numbers);
    buf_fini(&b->ids);
    for (struct text_zone_builder *z = b->zones; z < b->zones + TEXT_ZONES; z++) {
        buf_fini(&z->spellings);
        text_numbers_fini(&z->starts);
        text_numbers_fini(&z->marks);
        mem_free(z->slots);
        text_numbers_fini(&z->words);
        text_numbers_fini(&z->grams);
        text_numbers_fini(&z->noisy);
        text_numbers_fini(&z->skipped);
    }
}

size_t text_builder_postings(const struct text_builder *b)
{
    size_t n = 0;
    for (const struct text_zone_builder *z = b->zones; z < b->zones + TEXT_ZONES; z++) {
        n += z->words.n + z->grams.n;
    }
    return n;
}

bool text_builder_full(const struct text_builder *b)
{
    size_t bytes = text_builder_postings(b); /* about one each */
    for (const struct text_zone_builder *z = b->zones; z < b->zones + TEXT_ZONES; z++) {
        if (z->starts.n >= TEXT_WORDS_MAX / 2) {
            return true;
        }
        bytes += z->spellings.len;
    }
    return b->numbers.n == TEXT_EMAILS_MAX || bytes >= TEXT_BYTES_FULL;
}

/* --- words --- */

/* The bytes of a string of 1 to 8, as a number that no other string of its length gives. */
static uint64_t short_string(const uint8_t *p, size_t n)
{
    if (n >= 4) {
        return (uint64_t)get_le32(p) << 32 | get_le32(p + n - 4);
    }
    return (uint64_t)p[0] << 16 | (uint64_t)p[n / 2] << 8 | p[n - 1];
}

/* The seed is secret, so that no mail can be written to fill one chain. SipHash would double the cost of indexing. */
static uint64_t word_hash(uint64_t seed, struct slice word)
{
    uint64_t hash = seed * (2 * word.n + 1);
    for (size_t i = 0; i < word.n; i += 8) {
        __uint128_t product = (__uint128_t)(hash ^ short_string(word.p + i, size_min(word.n - i, 8))) * (seed | 1);
        hash = (uint64_t)product ^ (uint64_t)(product >> 64);
    }
    return hash * UINT64_C(0x9e3779b97f4a7c15);
}

struct slice text_builder_spelling(const struct text_zone_builder *z, uint32_t word)
{
    const uint8_t *p = z->spellings.base + z->starts.at[word];
    return slice_make(p + 1, p[0]);
}

static bool same_word(struct slice a, struct slice b)
{
    return a.n == b.n && (a.n <= 8 ? short_string(a.p, a.n) == short_string(b.p, b.n) : memcmp(a.p, b.p, a.n) == 0);
}

/* The word's slot, or the free one where it belongs. *out_tag: the upper bits that its slot has. */
static uint32_t *slot_of(const struct text_zone_builder *z, struct slice word, uint32_t *out_tag)
{
    uint64_t hash = word_hash(z->seed, word);
    *out_tag = (uint32_t)hash & ~SLOT_WORD;
    for (size_t i = hash >> 40;; i++) {
        uint32_t *slot = &z->slots[i & (z->n_slots - 1)];
        if (*slot == 0 ||
            ((*slot & ~SLOT_WORD) == *out_tag && same_word(text_builder_spelling(z, (*slot & SLOT_WORD) - 1), word))) {
            return slot;
        }
    }
}

static enum err slots_grow(struct text_zone_builder *z)
{
    size_t n = size_max(2 * z->n_slots, SLOTS_MIN);
    uint32_t *slots = mem_calloc(n, sizeof(*slots));
    TRY_ALLOC(slots);
    mem_free(z->slots);
    z->slots = slots;
    z->n_slots = n;
    for (uint32_t word = 0; word < z->starts.n; word++) {
        uint32_t tag;
        uint32_t *slot = slot_of(z, text_builder_spelling(z, word), &tag);
        *slot = tag | (word + 1);
    }
    return OK;
}

static enum err word_add(struct text_zone_builder *z, struct slice word)
{
    if (z->starts.n == TEXT_WORDS_MAX) {
        return ERR_LIMIT;
    }
    TRY(text_numbers_add(&z->starts, (uint32_t)z->spellings.len));
    TRY(text_numbers_add(&z->marks, 0));
    TRY(buf_append_u8(&z->spellings, (uint8_t)word.n));
    return buf_append_slice(&z->spellings, word);
}

enum err text_builder_word(struct text_zone_builder *z, struct slice word, uint32_t *out)
{
    uint32_t tag;
    if (2 * z->starts.n >= z->n_slots) {
        TRY(slots_grow(z));
    }
    uint32_t *slot = slot_of(z, word, &tag);
    if (*slot == 0) {
        TRY(word_add(z, word));
        *slot = tag | (uint32_t)z->starts.n;
    }
    *out = (*slot & SLOT_WORD) - 1;
    return OK;
}
