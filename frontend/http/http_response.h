/* A parser for an answer with a small document (RFC 9112). Pure and resumable. */
#pragma once

#include "frontend/http/http_body.h"

enum http_stage {
    HTTP_STATUS_LINE,
    HTTP_FIELDS,
    HTTP_BODY,
    HTTP_BODY_UNTIL_CLOSE, /* the end of the connection completes it */
    HTTP_COMPLETE
};

/* Starts zeroed but for `body`, whose limit bounds the document, and `fields`. */
struct http_response {
    struct buf *body;
    struct buf *fields; /* keeps the header for http_response_field; may be NULL */
    enum http_stage stage;
    uint64_t status;
    bool plain_text; /* by Content-Type */
    bool chunked, has_length;
    uint64_t length;
    size_t line_bytes; /* of all lines so far */
    struct http_body framing;
};

/* Takes what it can off the input. The rest, a part of a line, must come again with what follows. ERR_PROTOCOL,
 * ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err http_response_feed(struct http_response *h, struct slice *input);
/* The value of the first field of this name; empty when there is none. It lies in `fields`. */
struct slice http_response_field(const struct http_response *h, const char *name);
