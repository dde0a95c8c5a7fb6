/* Cuts the bytes of an IMAP, ManageSieve or POP3 server into responses: lines with their literals. Pure and resumable:
 * any split of the input gives the same responses. */
#pragma once

#include "frontend/imap_syntax/imap_frame.h"

#define RESPONSE_LINES_BYTES_MAX (1024 * 1024) /* of one response, without its literals */

enum response_syntax {
    RESPONSE_IMAP, /* the text behind "+" or a status has no literal, even if it ends in "{5}" */
    RESPONSE_MANAGESIEVE,
    RESPONSE_POP3, /* no line has a literal */
};

struct response_frame {
    struct imap_frame frame;
    enum response_syntax syntax;
    uint64_t literal_bytes_max; /* of one response */
    uint64_t literal_bytes;
    bool complete;
};

void response_frame_init(struct response_frame *f, enum response_syntax syntax, uint64_t literal_bytes_max);
void response_frame_fini(struct response_frame *f);

/* Takes bytes up to the end of a response, and then sets `complete`. The next call forgets that response. ERR_LIMIT: it
 * is too long, and the stream is of no more use. ERR_NOMEM. */
MUST_CHECK enum err response_frame_feed(struct response_frame *f, struct slice in, size_t *out_consumed);
/* The complete response, without its last line end. */
struct slice response_frame_text(const struct response_frame *f);
