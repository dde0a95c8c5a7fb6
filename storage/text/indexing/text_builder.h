/* A segment in the making, in memory. Emails are added in ascending order, from their text (text_email.c) or from older
 * segments (text_merge.c); text_encode.c makes the content. After an error a builder is only good for fini. */
#pragma once

#include "storage/mailbox/email.h"
#include "storage/text/indexing/text_index.h"
#include "storage/text/text_segment.h"

/* A builder takes no more emails from here on, and no merge goes beyond. A posting takes 8 bytes while it is encoded.
 */
#define TEXT_POSTINGS_FULL ((uint32_t)4 << 20)
#define TEXT_BYTES_FULL ((uint32_t)4 << 20)

struct text_numbers {
    uint32_t *at;
    size_t n;
    size_t room;
};

MUST_CHECK enum err text_numbers_grow(struct text_numbers *v);
void text_numbers_fini(struct text_numbers *v);

static inline MUST_CHECK enum err text_numbers_add(struct text_numbers *v, uint32_t number)
{
    if (v->n == v->room) {
        TRY(text_numbers_grow(v));
    }
    v->at[v->n++] = number;
    return OK;
}

/* A posting is a word's number or a gram, and below it the place of an email. */
static inline uint32_t text_posting(uint32_t term, uint32_t place)
{
    return term << TEXT_PLACE_BITS | place;
}

struct text_zone_builder {
    struct buf spellings;       /* for each word: its length in one byte, then its bytes */
    struct text_numbers starts; /* of each word in spellings */
    struct text_numbers marks;  /* for each word: 1 + the last place that has it, or 0 */
    uint32_t *slots;            /* hash table: upper bits of the hash, 1 + the word's number */
    size_t n_slots;
    uint64_t seed;
    struct text_numbers words; /* postings; each term's places ascend */
    struct text_numbers grams;
    struct text_numbers noisy;   /* places with words that are known by their grams only */
    struct text_numbers skipped; /* places whose text is not indexed */
};

struct text_builder {
    struct text_numbers numbers;
    struct buf ids;
    struct text_zone_builder zones[TEXT_ZONES];
};

void text_builder_init(struct text_builder *b);
void text_builder_fini(struct text_builder *b);
size_t text_builder_postings(const struct text_builder *b);
/* Whether a further email might not fit. */
bool text_builder_full(const struct text_builder *b);
/* The number of a word of 1 to TEXT_WORD_BYTES_MAX bytes, which is added if it is new. ERR_LIMIT. */
MUST_CHECK enum err text_builder_word(struct text_zone_builder *z, struct slice word, uint32_t *out);
struct slice text_builder_spelling(const struct text_zone_builder *z, uint32_t word);

/* --- text_email.c --- */
/* Adds the emails of an account from *io_email up to `last`, until the builder is full or a limit is reached. *io_email
 * is then the first number that is not covered. */
MUST_CHECK enum err text_builder_read(struct text_builder *b, const struct store *shard, struct account_id a,
                                      const struct text_limits *limits, uint32_t last, uint32_t *io_email);

/* --- text_merge.c --- */
/* The places of the segment's emails that the shard still has. ERR_CORRUPT: the shard has one that the segment lacks.
 */
MUST_CHECK enum err text_segment_live(const struct text_segment *s, const struct store *shard,
                                      struct text_numbers *out);
/* Adds those emails. ERR_CORRUPT. */
MUST_CHECK enum err text_builder_take(struct text_builder *b, struct text_segment *s, const struct text_numbers *live);

/* --- text_encode.c --- */
/* Sets the head's counts and appends the content. The builder is then only good for fini. */
MUST_CHECK enum err text_builder_encode(struct text_builder *b, struct text_head *io_head, struct buf *out);
