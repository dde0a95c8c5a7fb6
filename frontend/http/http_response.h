/* A parser for an answer with a document of bounded size (RFC 9112). Pure and resumable. */
#pragma once

#include "frontend/http/http_body.h"

enum http_stage {
    HTTP_STATUS_LINE,
    HTTP_FIELDS,
    HTTP_BODY,
    HTTP_BODY_UNTIL_CLOSE, /* the end of the connection completes it */
    HTTP_COMPLETE
};

/* Starts zeroed but for `body`, whose limit bounds the document, `error_body` and `fields`. */
struct http_response {
    struct buf *body;
    struct buf *error_body; /* becomes `body` if the status is 300 or more; may be NULL */
    struct buf *fields;     /* keeps the header for http_response_field; may be NULL */
    enum http_stage stage;
    uint64_t status;
    bool plain_text; /* by Content-Type */
    bool closing;    /* the server takes no further request on this connection */
    bool chunked, has_length;
    uint64_t length;
    size_t line_bytes; /* of all lines so far */
    struct http_body framing;
    bool resent;     /* Set by http_pool_fetch if the server may have received the request twice. */
    bool to_connect; /* Set by the caller if the request was CONNECT. Only the status is then parsed (RFC 9110, 9.3.6).
                      */
};

/* Takes what it can off the input. The rest, a part of a line, must come again with what follows. ERR_PROTOCOL,
 * ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err http_response_feed(struct http_response *h, struct slice *input);
/* After ERR_LIMIT: whether the document was too large, rather than the lines around it. */
bool http_response_body_overflowed(const struct http_response *h);
/* The value of the first field of this name; empty when there is none. It lies in `fields`. */
struct slice http_response_field(const struct http_response *h, const char *name);

#define HTTP_RETRY_AFTER_S_MAX (7 * 24 * 3600)
/* The seconds that a Retry-After field asks for, HTTP_RETRY_AFTER_S_MAX at most; 0 when it cannot be read. */
int64_t http_retry_after_s(struct slice field, int64_t now_s);
