/* Rewrites the fields of a header that not every server takes. Other fields keep their octets. The functions append to
 * out, and fail as it does. Pure. */
#pragma once

#include "proto/base/buf.h"

#define MSG_LINE_BYTES_MAX 998 /* without the line end (RFC 5322, 2.1.1) */

/* Whether a line is longer than that. Its LF need not have come. *io_column counts the octets behind the last LF from
 * one piece of a text to the next, and means nothing after a yes. */
bool msg_has_long_line(struct slice text, size_t *io_column);

/* Folds long lines at white space, or else between the items of a list. A word that fits no line is cut by a fold. */
MUST_CHECK enum err msg_header_fold(struct slice header, struct buf *out);

/* header_encode.c: writes 8-bit text, and words that fit no line, as encoded words (RFC 2047) or as encoded parameters
 * (RFC 2231), in lines that may still be long. Addresses get A-labels; local parts and message ids stay. `charset` is
 * the label for text that is not UTF-8. */
MUST_CHECK enum err msg_header_encode(struct slice header, const char *charset, struct buf *out);
/* The same for long words only: the header may have UTF-8 (RFC 6532). */
MUST_CHECK enum err msg_header_encode_long(struct slice header, const char *charset, struct buf *out);
