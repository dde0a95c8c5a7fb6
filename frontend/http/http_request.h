/* A parser for requests (RFC 9112). Pure and resumable.
 *
 * It is strict, so that it cannot find other requests in a stream than a proxy in front of it has found: lines end in
 * CRLF and are not folded, no space stands before a colon, and a body has one length or is chunked, never both. */
#pragma once

#include "frontend/http/http_body.h"

#define HTTP_HEAD_BYTES_MAX (16 * 1024)

enum http_request_stage { HTTP_REQUEST_HEAD, HTTP_REQUEST_BODY, HTTP_REQUEST_COMPLETE };

struct http_request {
    enum http_request_stage stage;

    /* From HTTP_REQUEST_BODY on. They lie in `head`. */
    struct slice method;
    struct slice path;   /* printable ASCII that begins with a slash; not decoded */
    struct slice query;  /* behind the question mark; not decoded */
    struct slice host;   /* with its port, if the client has named one; HTTP/1.0 may have none */
    struct slice fields; /* their lines, for http_field.h */
    bool keep_alive;     /* the client wants to send another request */
    bool expects_continue;

    struct buf body; /* without the chunks' lines; whole at HTTP_REQUEST_COMPLETE */

    /* After a failure: the status to answer with, and a sentence. */
    unsigned refusal;
    const char *why;

    /* For health checks that people type. Lines may end in LF, the version may be missing, and the fields are not
     * looked at. So there is neither a body nor a second request. Set it after http_request_init. */
    bool lenient;

    struct buf head;
    struct http_body framing;
};

void http_request_init(struct http_request *r, size_t body_bytes_max);
/* Overwrites head and body, which may hold passwords. */
void http_request_fini(struct http_request *r);
/* Takes bytes off the input, and stops at the end of the head and at the end of the request. So it is called until the
 * stage is HTTP_REQUEST_COMPLETE, or it takes nothing: what is left then must come again with what follows.
 * ERR_PROTOCOL, ERR_LIMIT and ERR_NOMEM set `refusal`, and nothing more can be read from that stream. */
MUST_CHECK enum err http_request_feed(struct http_request *r, struct slice *input);

/* The value of the first field of this name; empty when there is none. */
struct slice http_request_field(const struct http_request *r, const char *name);
/* `host` without the port and without a final dot. */
struct slice http_request_host_name(const struct http_request *r);

/* Appends a name or a value of a form, with %XX for all but unreserved characters. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err http_percent_encode(struct buf *out, struct slice text);
/* Appends a segment of a path without its %XX. ERR_INVAL: a % lacks its digits, or stands for NUL. ERR_LIMIT,
 * ERR_NOMEM. */
MUST_CHECK enum err http_percent_decode(struct slice text, struct buf *out);
/* Takes the next "name=value" off a query, and decodes it into the two buffers, which it empties first. A plus stands
 * for a space. ERR_NOTFOUND: the query is at its end. Else it fails as http_percent_decode. */
MUST_CHECK enum err http_query_next(struct slice *io_query, struct buf *name, struct buf *value);
/* The value of the first parameter of this name, in any case; not decoded. Empty when there is none. */
struct slice http_query_find(struct slice query, const char *name);
