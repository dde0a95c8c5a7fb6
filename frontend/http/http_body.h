/* The body of a request or a response, by its length or in chunks (RFC 9112, 6 and 7.1). Pure and resumable. */
#pragma once

#include "proto/base/buf.h"

enum http_body_stage {
    HTTP_BODY_COMPLETE,
    HTTP_BODY_BY_LENGTH,
    HTTP_CHUNK_SIZE,
    HTTP_CHUNK_DATA,
    HTTP_CHUNK_END,
    HTTP_TRAILERS
};

struct http_body {
    enum http_body_stage stage;
    uint64_t left_bytes;    /* of the body, or of the chunk */
    size_t line_bytes_left; /* for the lines around the chunks */
    /* Lines end in CRLF and have no control characters, and the trailers are waited for. They are dropped. */
    bool strict;
};

void http_body_by_length(struct http_body *b, uint64_t length);
void http_body_in_chunks(struct http_body *b, size_t line_bytes_max);
/* Takes what it can off the input, and appends the content to `content`. A part of a line stays, and must come again
 * with what follows. ERR_PROTOCOL; ERR_LIMIT: the content or the lines are too long; ERR_NOMEM. */
MUST_CHECK enum err http_body_feed(struct http_body *b, struct slice *input, struct buf *content);
