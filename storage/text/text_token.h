/* How casemapped text is cut, the same way in mail and in what is searched for. The text is valid UTF-8, apart from
 * bytes 0xff, which separate one text from the next.
 *
 * A token is a word (letters and digits of any script) or a string of ideographs (U+3000 to U+9FFF: Han and kana, which
 * are written without spaces). Each character's kind depends on nothing but itself, so each token of a needle lies
 * within one token of any text that has the needle.
 *
 * A gram is a hash of two ideographs, or of four characters of a word if they could be part of an ordinary word or of a
 * number. A tenth of the places in base64 have a gram, and 99 % of English words have at least one. */
#pragma once

#include "proto/base/slice.h"

#define TEXT_GRAM_BITS 18
#define TEXT_GRAM_BYTES_MAX 16
/* A longer word is known by its grams only. */
#define TEXT_WORD_BYTES_MAX 64
/* Nothing shorter looks random. */
#define TEXT_RANDOM_BYTES_MIN 20

/* What a byte begins or continues. Other bytes are 0. */
#define TEXT_BYTE_WORD 1u
#define TEXT_BYTE_IDEOGRAPH 2u /* the first of its three bytes */
#define TEXT_BYTE_JOINER 4u    /* no part of a word, but of base64 or of an identifier */
extern const uint8_t text_byte_kinds[256];

struct text_token {
    struct slice bytes;
    bool ideographs;
};

/* Takes the next token from the front of *io_rest. False when there is none. */
bool text_token_next(struct slice *io_rest, struct text_token *out);
/* Writes the token's first grams, at most `room`, and returns their number. A token has fewer grams than bytes. */
size_t text_token_grams(const struct text_token *t, uint32_t *out, size_t room);
/* Whether words with joiners between them look like base64 or a hash. */
bool text_looks_random(struct slice run);
