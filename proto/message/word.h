/* Reads one encoded word as leniently as mail programs do: its text may contain spaces and 8-bit octets. Pure.
 *
 * encoded-word = "=?" charset "?" encoding "?" encoded-text "?=" (RFC 2047, 2) */
#pragma once

#include "proto/base/buf.h"

#define MSG_WORD_OCTETS_MAX (4096 + 8) /* The room that msg_word_decode needs. */

struct msg_word {
    struct slice charset; /* It may end with "*language" (RFC 2231, 5). */
    struct slice text;
    bool is_base64;
    size_t bytes; /* The length of the whole word. */
};

/* Returns false unless `s` begins with an encoded word. */
bool msg_word_read(struct slice s, struct msg_word *out);
/* Appends the word's octets, which are in its charset. Errors are those of the buffer. */
MUST_CHECK enum err msg_word_decode(const struct msg_word *w, struct buf *out);
