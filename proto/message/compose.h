/* Writes header fields and bodies of new mail (RFC 5322, 2.2.3; RFC 2047; RFC 2045, 6.7). A text may be any bytes: it
 * cannot end its field, and what is written of it is 7-bit. All functions append, and fail as the buffer does. Pure. */
#pragma once

#include "proto/base/buf.h"

/* The text as one line of UTF-8: control characters become spaces, white space is trimmed and joined, and what is no
 * UTF-8 becomes U+FFFD. More than characters_max characters are cut to so many, of which the last is an ellipsis. */
MUST_CHECK enum err msg_compose_line(struct buf *out, struct slice text, size_t characters_max);

/* These three go on with a field that `out` ends in, behind its colon. They begin with a space or a fold. */

/* A word as it is. The caller knows that it has no line end and fits a line. */
MUST_CHECK enum err msg_compose_word(struct buf *out, struct slice word);
/* Unstructured text, as encoded words if it needs them. */
MUST_CHECK enum err msg_compose_text(struct buf *out, struct slice text);
/* The name before an address: quoted, or as encoded words. */
MUST_CHECK enum err msg_compose_phrase(struct buf *out, struct slice text);

/* Text in quoted-printable. CRLF and LF end its lines. What is written ends with CRLF, unless it is empty. */
MUST_CHECK enum err msg_compose_quoted_printable(struct buf *out, struct slice text);
