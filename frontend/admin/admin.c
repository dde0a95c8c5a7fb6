#include "frontend/admin/admin.h"

#include "proto/base/buf.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

#define TEXT_TYPE "text/plain; charset=utf-8"
#define METRICS_BYTES_MAX (4 * 1024 * 1024)
#define NOTES_BYTES_MAX 4096

static enum err admin_metrics(struct conn *c)
{
    SCOPED_BUF(out, METRICS_BYTES_MAX);
    if (metrics_render(&out) != OK) {
        return http_respond_text(c, "500 Internal Server Error", "metrics do not fit\n");
    }
    return http_respond(c, "200 OK", "text/plain; version=0.0.4; charset=utf-8", buf_slice(&out));
}

static enum err admin_readyz(struct conn *c)
{
    const struct admin_config *cfg = conn_user(c);
    if (conn_draining(c)) {
        return http_respond_text(c, "503 Service Unavailable", "not ready\n");
    }
    SCOPED_BUF(why, NOTES_BYTES_MAX);
    SCOPED_BUF(text, 2 * NOTES_BYTES_MAX);
    const bool ready = cfg->ready(cfg->user, &why);
    TRY(buf_append_str(&text, ready ? "ready\n" : "not ready\n"));
    TRY(buf_append_slice(&text, buf_slice(&why)));
    if (cfg->notes != NULL) {
        cfg->notes(cfg->user, &text);
    }
    return http_respond(c, ready ? "200 OK" : "503 Service Unavailable", TEXT_TYPE, buf_slice(&text));
}

/* The path of "GET /path HTTP/1.1"; empty when the line is anything else. */
static struct slice request_path(struct slice request)
{
    struct slice line = slice_sub(request, 0, slice_find(request, '\r'));
    if (line.n < 4 || memcmp(line.p, "GET ", 4) != 0) {
        return slice_make(NULL, 0);
    }
    line = slice_sub(line, 4, line.n);
    line = slice_sub(line, 0, slice_find(line, ' '));
    return slice_sub(line, 0, slice_find(line, '?'));
}

static enum err admin_serve(struct conn *c, struct slice head)
{
    struct slice path = request_path(head);
    if (path.n == 0) {
        return http_respond_text(c, "405 Method Not Allowed", "GET only\n");
    }
    if (slice_eq_str(path, "/metrics")) {
        return admin_metrics(c);
    }
    if (slice_eq_str(path, "/healthz")) {
        return http_respond_text(c, "200 OK", "alive\n");
    }
    if (slice_eq_str(path, "/readyz")) {
        return admin_readyz(c);
    }
    return http_respond_text(c, "404 Not Found", "/metrics /healthz /readyz\n");
}

const struct http_server admin_server = {
    .proto = HTTP_SERVER_PROTO("admin"),
    .serve = admin_serve,
    .text_type = TEXT_TYPE,
    .clients_trusted = true,
};
