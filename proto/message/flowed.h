/* Joins the lines of text/plain; format=flowed (RFC 3676) to the paragraphs that a reader sees, as a stream. A quoted
 * paragraph keeps the marks of its first line. Any bytes are accepted, in any split. Errors are those of the buf, whose
 * limit must leave room for twice the input and 1 KiB. */
#pragma once

#include "proto/base/buf.h"

/* It begins as all zeros, but for `delsp`. */
struct msg_flowed {
    bool delsp;         /* the space at a soft line break is no part of the text */
    bool in_text;       /* behind the line's quote marks */
    bool soft;          /* the line before has ended in a soft break */
    uint64_t depth;     /* quote marks of this line, */
    uint64_t paragraph; /* and of the one before */
    uint64_t text_bytes;
    size_t dashes;      /* among the first two octets of the text */
    bool pending_space; /* the text so far ends in these, */
    bool pending_cr;    /* in this order */
};

MUST_CHECK enum err msg_flowed_feed(struct msg_flowed *f, struct slice in, struct buf *out);
MUST_CHECK enum err msg_flowed_finish(struct msg_flowed *f, struct buf *out);
