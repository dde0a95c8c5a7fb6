#include "frontend/http/http_server.h"

#include "proto/base/clock.h"

static const struct http_server *server_of(const struct conn *c)
{
    return (const struct http_server *)(const void *)conn_proto(c); /* its first member */
}

enum err http_respond(struct conn *c, const char *status, const char *type, struct slice body)
{
    TRY(conn_printf(c,
                    "HTTP/1.1 %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nConnection: close\r\n"
                    "Cache-Control: no-store\r\n\r\n",
                    status, type, body.n));
    TRY(conn_write_slice(c, body));
    conn_close(c);
    return OK;
}

enum err http_respond_text(struct conn *c, const char *status, const char *text)
{
    return http_respond(c, status, server_of(c)->text_type, slice_str(text));
}

/* The session is the deadline of the request. */
enum err http_server_open(struct conn *c, void *session)
{
    uint64_t *deadline_ms = session;
    *deadline_ms = server_of(c)->clients_trusted ? UINT64_MAX : clock_mono_ms(clock_system()) + HTTP_SERVER_REQUEST_MS;
    return OK;
}

enum err http_server_input(struct conn *c, void *session)
{
    const uint64_t *deadline_ms = session;
    const struct slice in = conn_peek(c);
    if (memmem(in.p, in.n, "\r\n\r\n", 4) != NULL) {
        return server_of(c)->serve(c, in);
    }
    if (in.n >= HTTP_SERVER_HEAD_BYTES_MAX) {
        return http_respond_text(c, "431 Request Header Fields Too Large", "too large\n");
    }
    return clock_mono_ms(clock_system()) < *deadline_ms ? OK : ERR_TIMEOUT;
}

enum err http_server_event(struct conn *c, void *session, enum conn_event event)
{
    const bool may_finish = event == CONN_EVENT_DRAIN && server_of(c)->clients_trusted && conn_peek(c).n > 0;
    (void)session;
    if (!may_finish) {
        conn_close(c);
    }
    return OK;
}

void http_server_close(struct conn *c, void *session)
{
    (void)c;
    (void)session;
}
