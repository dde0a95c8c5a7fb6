/* Command lines out of a byte stream, resumable: feed the unread bytes, again with more of them after MORE. Pure. A
 * line ends in LF. A missing CR, and a CR or NUL elsewhere, are reported: the protocol decides what to do about them.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/base/slice.h"

enum line_result {
    LINE_MORE,    /* no line end yet */
    LINE_OK,      /* ended by CRLF */
    LINE_BARE_LF, /* ended by LF alone */
    LINE_BARE_CR, /* has a CR that is not part of its end, or a NUL */
    LINE_LONG     /* longer than bytes_max; reported once, at its end */
};

struct line_reader { /* zeroed = ready */
    size_t scanned;  /* unread bytes known to have no LF */
    bool skipping;   /* inside a line that is too long */
};

/* bytes_max counts the line end. The caller consumes *out_consumed bytes whatever the result is. *out_line (without its
 * end) lies in `in` and is set for OK, BARE_LF and BARE_CR. */
enum line_result line_next(struct line_reader *r, struct slice in, size_t bytes_max, struct slice *out_line,
                           size_t *out_consumed);
