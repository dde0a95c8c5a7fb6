/* A segment in the index's store: its rows, and how it is read. README.md has the format. Whatever is wrong with a
 * segment is ERR_CORRUPT. */
#pragma once

#include "storage/mailbox/key.h"
#include "storage/text/text_zone.h"

/* An email's place is its position among those of the segment. */
#define TEXT_PLACE_BITS 14
#define TEXT_EMAILS_MAX (UINT32_C(1) << TEXT_PLACE_BITS)
#define TEXT_WORDS_MAX (UINT32_C(1) << (32 - TEXT_PLACE_BITS)) /* of a zone */
#define TEXT_SEGMENT_BYTES_MAX ((uint32_t)32 << 20)
/* Emails with higher numbers are not indexed. */
#define TEXT_NUMBER_MAX (UINT32_MAX - 1)

struct text_zone_head {
    uint32_t words;
    uint32_t word_blocks;
    uint32_t gram_bits; /* the upper bits of a gram that name its block */
};

struct text_head {
    uint64_t version; /* text_version */
    uint32_t first;   /* the range of email numbers */
    uint32_t last;
    uint32_t emails;
    uint32_t postings; /* pairs of an email and a word or gram */
    struct text_zone_head zones[TEXT_ZONES];
    uint32_t bytes; /* of the content */
    uint32_t sum;   /* of the content; the checksums of its rows begin with it */
};

/* The content is a table of offsets and the blobs that it points to: these two, then those of each zone. */
enum { TEXT_BLOB_NUMBERS, TEXT_BLOB_IDS, TEXT_BLOB_ZONES };

/* The numbers of a zone's blobs. */
struct text_blobs {
    uint32_t noisy;
    uint32_t skipped;
    uint32_t words; /* the first of word_blocks */
    uint32_t postings;
    uint32_t grams;
    uint32_t end;
};

struct text_blobs text_blobs_of(const struct text_head *h, enum text_zone zone);

/* Changes with the format, with what text is taken from a mail, and with the libraries that decode it. */
MUST_CHECK enum err text_version(uint64_t *out);

/* An account's rows in a transaction of the index. */
struct text_rows {
    struct store store;
    struct account_id account;
};

struct text_rows text_rows_of(struct kv_txn *t, const uint8_t prefix[STORE_PREFIX_BYTES], struct account_id a);

/* An account's segments, in ascending order. One whose head is damaged or of another version has only `last`. */
struct text_heads {
    struct text_head *at;
    size_t n;
};

static inline bool text_head_sound(const struct text_head *h)
{
    return h->first != 0;
}

/* text_heads_fini in every case. */
MUST_CHECK enum err text_heads_load(const struct text_rows *rows, struct text_heads *out);
void text_heads_fini(struct text_heads *h);

/* Sets the head's version, bytes and sum. */
MUST_CHECK enum err text_segment_put(const struct text_rows *rows, struct text_head head, struct slice content);
/* Deletes up to *io_budget rows, and subtracts them from it. The head goes last, so a segment that is partly deleted is
 * found as a damaged one. out_done: no row is left. */
MUST_CHECK enum err text_segment_del(const struct text_rows *rows, uint32_t last, uint32_t *io_budget, bool *out_done);

struct text_segment {
    struct text_rows rows;
    struct text_head head;
    struct buf offsets;
    struct buf numbers; /* le32 for each email, ascending */
    struct slice row;   /* the last one that was verified, */
    uint32_t row_number;
};

/* Opens a segment if it is about the mail that `shard` has. text_segment_close in every case. Its blobs are read before
 * the transaction opens another one: the index's store keeps only the row that was got last. */
MUST_CHECK enum err text_segment_open(struct text_segment *s, const struct text_rows *rows, const struct text_head *h,
                                      const struct store *shard);
void text_segment_close(struct text_segment *s);
/* Replaces what `out` holds. */
MUST_CHECK enum err text_segment_blob(struct text_segment *s, uint32_t blob, struct buf *out);
/* The first place whose email number is at least `email`; the number of emails when there is none. */
uint32_t text_segment_place(const struct text_segment *s, uint64_t email);

static inline uint32_t text_segment_number(const struct text_segment *s, uint32_t place)
{
    return get_le32(s->numbers.base + (size_t)place * sizeof(uint32_t));
}
