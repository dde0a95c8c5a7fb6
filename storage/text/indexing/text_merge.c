/* Reads a segment back into a builder, without the emails that are gone. No mail is read. */
#include "proto/base/scope.h"
#include "storage/text/indexing/text_builder.h"
#include "storage/text/indexing/text_walk.h"
#include "storage/text/text_block.h"
#include "storage/text/text_token.h"

#define GONE UINT32_MAX

struct merge {
    struct text_segment *segment;
    struct text_numbers places; /* for each old place the new one, or GONE */
    uint32_t postings_left;     /* that the head allows */
    struct buf blob;
    struct buf postings;
};

static void merge_fini(struct merge *m)
{
    text_numbers_fini(&m->places);
    buf_fini(&m->blob);
    buf_fini(&m->postings);
}

enum err text_segment_live(const struct text_segment *s, const struct store *shard, struct text_numbers *out)
{
    SCOPED(text_walk_close) struct text_walk w = {.last = 0};
    uint32_t email;
    enum err e;
    TRY(text_walk_open(&w, shard, s->rows.account, s->head.first, s->head.last));
    while ((e = text_walk_next(&w, &email)) == OK) {
        uint32_t place = text_segment_place(s, email);
        if (place == s->head.emails || text_segment_number(s, place) != email) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(text_numbers_add(out, place));
    }
    return store_optional(e);
}

static enum err take_emails(struct merge *m, const struct text_numbers *live, struct text_builder *b)
{
    uint32_t emails = m->segment->head.emails;
    TRY(text_segment_blob(m->segment, TEXT_BLOB_IDS, &m->blob));
    if (m->blob.len != emails * sizeof(uint64_t)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (uint32_t place = 0; place < emails; place++) {
        TRY(text_numbers_add(&m->places, GONE));
    }
    for (size_t i = 0; i < live->n; i++) {
        m->places.at[live->at[i]] = (uint32_t)b->numbers.n;
        TRY(text_numbers_add(&b->numbers, text_segment_number(m->segment, live->at[i])));
        TRY(buf_append(&b->ids, m->blob.base + live->at[i] * sizeof(uint64_t), sizeof(uint64_t)));
    }
    return OK;
}

/* With term 0 the posting is just the place. */
static enum err take_place(const struct merge *m, uint32_t term, uint64_t place, struct text_numbers *out)
{
    if (place >= m->places.n) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (m->places.at[place] == GONE) {
        return OK;
    }
    return text_numbers_add(out, text_posting(term, m->places.at[place]));
}

static enum err take_posting(struct merge *m, uint32_t term, uint64_t place, struct text_numbers *out)
{
    if (m->postings_left-- == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return take_place(m, term, place, out);
}

static enum err take_list(struct merge *m, uint32_t blob, struct text_numbers *out)
{
    uint64_t place;
    TRY(text_segment_blob(m->segment, blob, &m->blob));
    for (struct text_list l = text_list_make(buf_slice(&m->blob)); text_list_next(&l, &place);) {
        TRY(take_place(m, 0, place, out));
    }
    return OK;
}

/* The mark finds a word that a segment has twice: its places would not ascend. */
static enum err take_word(struct merge *m, struct text_block *block, uint32_t mark, struct text_zone_builder *z)
{
    uint32_t word;
    uint64_t place;
    if (block->word.n == 0 || block->word.n > TEXT_WORD_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    enum err e = text_builder_word(z, block->word, &word);
    if (e == ERR_LIMIT || (e == OK && z->marks.at[word] == mark)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(e);
    z->marks.at[word] = mark;
    while (text_block_place(block, &place)) {
        TRY(take_posting(m, word, place, &z->words));
    }
    return OK;
}

static enum err take_words(struct merge *m, uint32_t words, uint32_t postings, struct text_zone_builder *z)
{
    enum err e;
    TRY(text_segment_blob(m->segment, words, &m->blob));
    TRY(text_segment_blob(m->segment, postings, &m->postings));
    struct text_block block = text_block_make(buf_slice(&m->blob), buf_slice(&m->postings));
    while ((e = text_block_next(&block)) == OK) {
        TRY(take_word(m, &block, m->segment->head.last, z));
    }
    return store_optional(e);
}

static enum err take_grams(struct merge *m, uint32_t blob, uint32_t block, unsigned lower_bits,
                           struct text_numbers *out)
{
    uint64_t emails = m->places.n;
    uint64_t v;
    TRY(text_segment_blob(m->segment, blob, &m->blob));
    for (struct text_list l = text_list_make(buf_slice(&m->blob)); text_list_next(&l, &v);) {
        if (v >= emails << lower_bits) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(take_posting(m, (block << lower_bits) + (uint32_t)(v / emails), v % emails, out));
    }
    return OK;
}

static enum err take_zone(struct merge *m, enum text_zone zone, struct text_zone_builder *z)
{
    const struct text_zone_head *head = &m->segment->head.zones[zone];
    struct text_blobs blobs = text_blobs_of(&m->segment->head, zone);
    TRY(take_list(m, blobs.noisy, &z->noisy));
    TRY(take_list(m, blobs.skipped, &z->skipped));
    for (uint32_t i = 0; i < head->word_blocks; i++) {
        TRY(take_words(m, blobs.words + i, blobs.postings + i, z));
    }
    for (uint32_t i = 0; i < blobs.end - blobs.grams; i++) {
        TRY(take_grams(m, blobs.grams + i, i, TEXT_GRAM_BITS - head->gram_bits, &z->grams));
    }
    return OK;
}

enum err text_builder_take(struct text_builder *b, struct text_segment *s, const struct text_numbers *live)
{
    SCOPED(merge_fini) struct merge m = {.segment = s, .postings_left = s->head.postings};
    buf_init(&m.blob, TEXT_SEGMENT_BYTES_MAX);
    buf_init(&m.postings, TEXT_SEGMENT_BYTES_MAX);
    ASSERT(b->numbers.n + live->n <= TEXT_EMAILS_MAX);
    TRY(take_emails(&m, live, b));
    TRY(take_zone(&m, TEXT_ZONE_HEADER, &b->zones[TEXT_ZONE_HEADER]));
    return take_zone(&m, TEXT_ZONE_BODY, &b->zones[TEXT_ZONE_BODY]);
}
