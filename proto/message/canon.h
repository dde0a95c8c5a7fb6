/* The canonical form in which SEARCH and Sieve compare a text with a key, both without the differences that a reader
 * does not see:
 * - a run of blanks is one space. Blanks are line ends, tabs, and Unicode's spaces, such as the no-break space;
 * - characters without width are left out: soft hyphens, joiners, marks of direction;
 * - accents are composed and in their order (NFC), below U+10000 and up to five on a letter.
 * Case is left to the comparator. Octets that are no UTF-8 stay. Errors are those of the buf, whose limit must leave
 * room for three times the input and 100 octets. */
#pragma once

#include "proto/base/buf.h"

#define MSG_CANON_PENDING_BYTES 16

/* It begins as all zeros. */
struct msg_canon {
    size_t pending_n;
    uint8_t
        pending[MSG_CANON_PENDING_BYTES]; /* the last character and its accents: the next piece may have more of them */
};

/* A piece must not end within a character. */
MUST_CHECK enum err msg_canon_feed(struct msg_canon *f, struct slice utf8, struct buf *out);
/* Takes the last piece, and makes f ready for another text. */
MUST_CHECK enum err msg_canon_finish(struct msg_canon *f, struct slice utf8, struct buf *out);
/* A whole text. */
MUST_CHECK enum err msg_canon_text(struct slice utf8, struct buf *out);
/* The length of the blanks and the characters without width that the text begins with. */
size_t msg_canon_gap_bytes(struct slice utf8);
