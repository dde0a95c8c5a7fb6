/* A block of a zone's words, and their postings: the places of the emails that have them.
 *
 * The words' blob is "\0WORD\0WORD\0". The postings' blob has a varint for each word in turn. An odd one says that one
 * email has the word: half of it is the step from the place of the last such word. Half of an even one is the length of
 * a list (text_list.h) that follows. Words are in the order of their first emails, so most steps are 0 or 1. */
#pragma once

#include "storage/text/text_list.h"

struct text_block {
    struct slice words; /* from the zero before the next word on */
    struct reader postings;
    uint64_t single; /* the place of the last word that one email has */
    /* the current word */
    struct slice word;
    bool one; /* its only place is `single`, and text_block_place has not given it yet */
    struct text_list places;
};

/* Appends a word's postings. *io_single is 0 at the beginning of a block. */
MUST_CHECK enum err text_block_put(const uint32_t *places, size_t n, uint32_t *io_single, struct buf *out);

/* Reads any bytes. */
struct text_block text_block_make(struct slice words, struct slice postings);
/* Moves to the next word. ERR_NOTFOUND at the end, ERR_CORRUPT. */
MUST_CHECK enum err text_block_next(struct text_block *b);

/* The word's next place, whose range the caller checks. False at the end. */
static inline bool text_block_place(struct text_block *b, uint64_t *out)
{
    if (b->one) {
        b->one = false;
        *out = b->single;
        return true;
    }
    return text_list_next(&b->places, out);
}
