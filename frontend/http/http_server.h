/* An HTTP/1.1 server (RFC 9112) as the protocol of a listener, which brings TLS, PROXY and the limits on connections.
 *
 * It gathers a request without holding a fiber, lets its owner answer on one, and goes on with the next request. When
 * the process drains, a request whose head has come is still answered, and then the connection closes. */
#pragma once

#include "frontend/http/http_request.h"
#include "frontend/net/conn.h"
#include "frontend/net/loop.h"

#define HTTP_TEXT_TYPE "text/plain; charset=utf-8"
/* For listener_config.refusal. */
#define HTTP_SERVER_REFUSAL                                                                                            \
    "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"

#define HTTP_SERVER_HEAD_MS 10000
#define HTTP_SERVER_BODY_MS 60000
/* Bodies above HTTP_HEAD_BYTES_MAX may take so much memory together in a process. Further ones get 503. */
#define HTTP_SERVER_BODIES_BYTES_MAX (128 * 1024 * 1024)

/* A connection's current request and its answer. */
struct http_exchange {
    struct conn *conn; /* conn_user is the listener's */
    struct http_request request;
    unsigned status; /* of the answer; 0 before it */

    /* The rest is the server's. */
    struct buf answer_fields;
    struct loop_timer answer_timer;
    uint64_t deadline_ms;
    size_t budget_bytes; /* its part of HTTP_SERVER_BODIES_BYTES_MAX */
    bool begun;          /* the time for its head runs */
    bool closing;        /* the answer says that it is the last */
};

/* The callbacks run on a fiber, and may block. If one fails, or `serve` gives no answer, the client gets 500 (503 for
 * ERR_NOMEM) and the connection closes. */
struct http_server {
    struct conn_proto proto; /* HTTP_SERVER_PROTO; for the listener */
    /* The request is complete. It calls http_respond once. It treats HEAD as GET: the server leaves the body out. */
    enum err (*serve)(struct http_exchange *x);
    /* The head has come, and a body will follow. If it answers, the body is not read and the connection closes. May be
     * NULL. */
    enum err (*admit)(struct http_exchange *x);
    /* Answers for the server, in the owner's format: 400, 408, 413, 414, 417, 431, 500, 501, 503, 505. Any part of the
     * request may be empty. NULL: plain text. */
    enum err (*refuse)(struct http_exchange *x, unsigned status, const char *why);
    size_t body_bytes_max;
    uint64_t head_ms; /* for the whole head; 0: HTTP_SERVER_HEAD_MS */
    uint64_t body_ms; /* for the whole body of a request, and again of an answer; 0: HTTP_SERVER_BODY_MS */
    uint64_t idle_ms; /* between two requests; 0: the connection closes after the first */
    /* For health checks: the parser is lenient, and a head that has begun may end while the process drains. */
    bool probes;
};

#define HTTP_SERVER_PROTO(name_)                                                                                       \
    {                                                                                                                  \
        .name = (name_), .alpn = "http/1.1", .session_bytes = sizeof(struct http_exchange),                            \
        .in_bytes_max = HTTP_HEAD_BYTES_MAX, .open = http_server_open, .input = http_server_input,                     \
        .event = http_server_event, .close = http_server_close                                                         \
    }
enum err http_server_open(struct conn *c, void *session);
enum err http_server_input(struct conn *c, void *session);
enum err http_server_event(struct conn *c, void *session, enum conn_event event);
void http_server_close(struct conn *c, void *session);

/* Adds a field to the answer that http_respond will send. ERR_INVAL: the name is no token, or the value has a control
 * character. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err http_answer_field(struct http_exchange *x, const char *name, const char *value);
/* Sends the answer, and blocks while the client is slow. The server adds Date, Content-Length, Connection,
 * X-Content-Type-Options, and "Cache-Control: no-store" unless that field was given. type may be NULL. 204 and 304 have
 * no body. ERR_INVAL: there was an answer already. Else it fails as conn_write does. */
MUST_CHECK enum err http_respond(struct http_exchange *x, unsigned status, const char *type, struct slice body);
MUST_CHECK enum err http_respond_text(struct http_exchange *x, unsigned status, const char *text);
/* "Not Found" for 404; empty if it is unknown. */
const char *http_status_text(unsigned status);
/* GET or HEAD. */
bool http_is_get(const struct http_exchange *x);
