/* The outline of a message: where its parts lie and what they are, for a reader that wants no record. It comes from the
 * parser that makes records, so both see the same parts: at most 10,000, in 100 levels. */
#pragma once

#include "proto/base/arena.h"
#include "proto/message/view.h"

struct msg_outline_part {
    struct msg_part part;
    uint32_t fields_bytes; /* its header without the empty line */
    uint32_t end;          /* the first index behind the part and all that is inside it */
    /* As the part is treated, so text/plain without a Content-Type. Both are empty if that has a second slash. */
    struct slice type;
    struct slice subtype;
    enum msg_view_kind view;
    /* Of a multipart: what its body begins and ends with, outside of the delimiter lines (RFC 2046, 5.1.1). */
    uint32_t preamble_bytes;
    uint32_t epilogue_bytes;
};

struct msg_outline {
    const struct msg_outline_part *parts; /* in document order; 0 is the message itself */
    uint32_t n_parts;
};

/* A parser for msg_parser_feed, msg_outline_finish and msg_parser_free. ERR_NOMEM. */
MUST_CHECK enum err msg_outline_parser_new(struct msg_parser **out);
/* What the parser has done so far beyond looking for line ends: bytes of headers, and comparisons with boundaries. */
uint64_t msg_outline_work(const struct msg_parser *p);
/* Ends the message. The outline lies in the arena. ERR_NOMEM. */
MUST_CHECK enum err msg_outline_finish(struct msg_parser *p, struct arena *arena, struct msg_outline *out);
