/* Encodes a builder as the content of a segment. */
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "storage/text/indexing/text_builder.h"
#include "storage/text/text_block.h"
#include "storage/text/text_token.h"

/* A query that finds its text in a block of words goes through that block and its postings. */
#define BLOCK_WORD_BYTES 2048
#define BLOCK_POSTING_BYTES 8192
#define BLOCK_GRAMS 512
#define DIGIT_BITS 9
#define DIGITS (1u << DIGIT_BITS)

_Static_assert(2 * DIGIT_BITS + TEXT_PLACE_BITS == 32 && TEXT_GRAM_BITS == 2 * DIGIT_BITS, "a term has two digits");

/* Blobs, one after the other. */
struct blobs {
    struct buf bytes;
    struct text_numbers ends;
};

static void blobs_fini(struct blobs *b)
{
    buf_fini(&b->bytes);
    text_numbers_fini(&b->ends);
}

#define SCOPED_BLOBS(b)                                                                                                \
    SCOPED(blobs_fini) struct blobs b = {.ends.n = 0};                                                                 \
    buf_init(&(b).bytes, TEXT_SEGMENT_BYTES_MAX)

static enum err blob_end(struct blobs *b)
{
    return text_numbers_add(&b->ends, (uint32_t)b->bytes.len);
}

static enum err blob_put(struct blobs *b, struct slice bytes)
{
    TRY(buf_append_slice(&b->bytes, bytes));
    return blob_end(b);
}

static enum err blob_put_list(struct blobs *b, const uint32_t *numbers, size_t n)
{
    TRY(text_list_put(numbers, n, &b->bytes));
    return blob_end(b);
}

static enum err blobs_append(struct blobs *b, const struct blobs *more)
{
    for (size_t i = 0, from = 0; i < more->ends.n; from = more->ends.at[i++]) {
        TRY(blob_put(b, slice_sub(buf_slice(&more->bytes), from, more->ends.at[i])));
    }
    return OK;
}

/* --- postings --- */

static uint32_t term_of(uint32_t posting)
{
    return posting >> TEXT_PLACE_BITS;
}

static uint32_t place_of(uint32_t posting)
{
    return posting & (TEXT_EMAILS_MAX - 1);
}

static void sort_by_digit(const uint32_t *from, size_t n, unsigned shift, uint32_t *to)
{
    size_t starts[DIGITS + 1] = {0};
    for (size_t i = 0; i < n; i++) {
        starts[(from[i] >> shift) % DIGITS + 1]++;
    }
    for (size_t d = 1; d < DIGITS; d++) {
        starts[d] += starts[d - 1];
    }
    for (size_t i = 0; i < n; i++) {
        to[starts[(from[i] >> shift) % DIGITS]++] = from[i];
    }
}

/* The places of each term keep their order. */
static enum err sort_by_term(struct text_numbers *postings)
{
    uint32_t *other = mem_alloc(postings->n * sizeof(*other));
    TRY_ALLOC(other);
    sort_by_digit(postings->at, postings->n, TEXT_PLACE_BITS, other);
    sort_by_digit(other, postings->n, TEXT_PLACE_BITS + DIGIT_BITS, postings->at);
    mem_free(other);
    return OK;
}

/* Adds words from posting *io_next on, until the block is full. Their postings become places. */
static enum err put_word_block(struct text_zone_builder *z, size_t *io_next, struct text_zone_head *head,
                               struct blobs *words, struct blobs *postings)
{
    size_t words_end = words->bytes.len + BLOCK_WORD_BYTES;
    size_t postings_end = postings->bytes.len + BLOCK_POSTING_BYTES;
    uint32_t *at = z->words.at;
    uint32_t single = 0;
    TRY(buf_append_u8(&words->bytes, 0));
    while (*io_next < z->words.n && words->bytes.len < words_end && postings->bytes.len < postings_end) {
        size_t from = *io_next;
        uint32_t word = term_of(at[from]);
        size_t to = from;
        for (; to < z->words.n && term_of(at[to]) == word; to++) {
            at[to] = place_of(at[to]);
        }
        TRY(buf_append_slice(&words->bytes, text_builder_spelling(z, word)));
        TRY(buf_append_u8(&words->bytes, 0));
        TRY(text_block_put(at + from, to - from, &single, &postings->bytes));
        head->words++;
        *io_next = to;
    }
    head->word_blocks++;
    TRY(blob_end(words));
    return blob_end(postings);
}

static enum err put_words(struct text_zone_builder *z, struct text_zone_head *head, struct blobs *out)
{
    SCOPED_BLOBS(postings);
    TRY(sort_by_term(&z->words));
    for (size_t next = 0; next < z->words.n;) {
        TRY(put_word_block(z, &next, head, out, &postings));
    }
    return blobs_append(out, &postings);
}

/* A block is one list: the gram's lower bits times the number of emails, plus the place. */
static enum err put_grams(struct text_numbers *grams, uint32_t emails, struct text_zone_head *head, struct blobs *out)
{
    size_t to = 0;
    TRY(sort_by_term(grams));
    while (grams->n >> head->gram_bits > BLOCK_GRAMS) {
        head->gram_bits++;
    }
    unsigned lower_bits = TEXT_GRAM_BITS - head->gram_bits;
    for (uint32_t block = 0; block < UINT32_C(1) << head->gram_bits; block++) {
        size_t from = to;
        for (; to < grams->n && term_of(grams->at[to]) >> lower_bits == block; to++) {
            grams->at[to] = (term_of(grams->at[to]) - (block << lower_bits)) * emails + place_of(grams->at[to]);
        }
        TRY(blob_put_list(out, to == from ? NULL : grams->at + from, to - from));
    }
    return OK;
}

enum err text_builder_encode(struct text_builder *b, struct text_head *io_head, struct buf *out)
{
    SCOPED_BLOBS(blobs);
    io_head->emails = (uint32_t)b->numbers.n;
    io_head->postings = (uint32_t)text_builder_postings(b);
    TRY(blob_end(&blobs)); /* the first offset */
    TRY(blob_put(&blobs, slice_make(b->numbers.at, b->numbers.n * sizeof(uint32_t))));
    TRY(blob_put(&blobs, buf_slice(&b->ids)));
    for (unsigned zone = 0; zone < TEXT_ZONES; zone++) {
        struct text_zone_builder *z = &b->zones[zone];
        io_head->zones[zone] = (struct text_zone_head){.words = 0};
        TRY(blob_put_list(&blobs, z->noisy.at, z->noisy.n));
        TRY(blob_put_list(&blobs, z->skipped.at, z->skipped.n));
        TRY(put_words(z, &io_head->zones[zone], &blobs));
        TRY(put_grams(&z->grams, io_head->emails, &io_head->zones[zone], &blobs));
    }
    TRY(buf_append(out, blobs.ends.at, blobs.ends.n * sizeof(uint32_t)));
    return buf_append_slice(out, buf_slice(&blobs.bytes));
}
