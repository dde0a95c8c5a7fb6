/* Converts a message with faulty line ends to CRLF, so that it keeps its header and its MIME parts.
 *
 * - LF, LF CR, and LF after any number of CRs each end one line.
 * - Any other CR becomes a space, so that a stray CR in a header value neither ends the header nor begins a field.
 *   But in text whose lines end in CR alone, it ends a line. Such text is recognised by several CRs that include an
 *   empty line, or by a CR that no LF follows within the length of a line.
 * - An LF inside a header value becomes a fold if the text after it is no field and ends in CRLF. Otherwise that text
 *   would end the header.
 *
 * Pure, and resumable at every byte. */
#pragma once

#include <stdbool.h>

#include "proto/base/buf.h"

#define SMTP_LINE_ENDS_LOOKAHEAD_BYTES 1000 /* RFC 5322, 2.1.1: the longest line */
/* The most that one call writes for n bytes of input. */
#define SMTP_LINE_ENDS_OUT_BYTES(n) (2 * ((n) + 2 * SMTP_LINE_ENDS_LOOKAHEAD_BYTES) + 4)

struct smtp_lookahead {
    size_t n;
    uint8_t bytes[SMTP_LINE_ENDS_LOOKAHEAD_BYTES];
};

/* A zeroed struct is at the start of a message. */
struct smtp_line_ends {
    bool past_line_start;           /* the last byte of input was no LF */
    bool cr_ends_lines;             /* until the next LF */
    bool line_has_text;             /* the line that is being written is not empty */
    bool in_body;                   /* an empty line has been written */
    bool after_header_lf;           /* a header line has ended in a bare LF, and text goes to `after_lf` */
    bool fold_pending;              /* `after_lf` becomes a part of the field before it, unless the message ends here */
    struct smtp_lookahead after_cr; /* input from the first CR of a line on */
    struct smtp_lookahead after_lf; /* lines, separated by LF, that may belong to the field before them */
};

/* Takes note of input that needs no repair, which the caller writes itself. All input so far must have had CR and LF
 * only as pairs, and no pair may be cut. */
void smtp_line_ends_skip(struct smtp_line_ends *e, struct slice in);
/* These two append to out, and fail as it does. The message must end in LF before it is finished. */
MUST_CHECK enum err smtp_line_ends_feed(struct smtp_line_ends *e, struct slice in, struct buf *out);
MUST_CHECK enum err smtp_line_ends_finish(struct smtp_line_ends *e, struct buf *out);
