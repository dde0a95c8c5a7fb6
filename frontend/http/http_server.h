/* A small HTTP/1.1 server (RFC 9112) as the protocol of a listener. It reads the head of one request, lets its owner
 * answer, and closes the connection. */
#ifndef FRONTEND_HTTP_HTTP_SERVER_H
#define FRONTEND_HTTP_HTTP_SERVER_H

#include "frontend/net/conn.h"

#ifdef __cplusplus
extern "C" {
#endif

#define HTTP_SERVER_HEAD_BYTES_MAX 8192
#define HTTP_SERVER_REQUEST_MS 10000

struct http_server {
    struct conn_proto proto; /* HTTP_SERVER_PROTO; for the listener */
    /* On a fiber, when the head is complete. It calls http_respond; conn_user is the listener's. */
    enum err (*serve)(struct conn *c, struct slice head);
    const char *text_type; /* the Content-Type of http_respond_text */
    /* Others must send the whole head within HTTP_SERVER_REQUEST_MS, and are cut off when the process drains. */
    bool clients_trusted;
};

#define HTTP_SERVER_PROTO(name_)                                                                                       \
    {                                                                                                                  \
        .name = (name_), .session_bytes = sizeof(uint64_t), .in_bytes_max = HTTP_SERVER_HEAD_BYTES_MAX,                \
        .idle_ms = HTTP_SERVER_REQUEST_MS, .open = http_server_open, .input = http_server_input,                       \
        .event = http_server_event, .close = http_server_close                                                         \
    }
enum err http_server_open(struct conn *c, void *session);
enum err http_server_input(struct conn *c, void *session);
enum err http_server_event(struct conn *c, void *session, enum conn_event event);
void http_server_close(struct conn *c, void *session);

/* status: "200 OK". They fail as conn_write does. */
MUST_CHECK enum err http_respond(struct conn *c, const char *status, const char *type, struct slice body);
MUST_CHECK enum err http_respond_text(struct conn *c, const char *status, const char *text);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_HTTP_HTTP_SERVER_H */
