#include "frontend/health/admin.h"

#include "proto/base/buf.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

#define METRICS_BYTES_MAX (4 * 1024 * 1024)
#define NOTES_BYTES_MAX 4096

static enum err admin_metrics(struct http_exchange *x)
{
    SCOPED_BUF(out, METRICS_BYTES_MAX);
    if (metrics_render(&out) != OK) {
        return http_respond_text(x, 500, "metrics do not fit\n");
    }
    return http_respond(x, 200, "text/plain; version=0.0.4; charset=utf-8", buf_slice(&out));
}

bool admin_excludes_majority(const struct http_exchange *x)
{
    return slice_eq_str(x->request.query, "exclude=majority");
}

static enum err admin_readyz(struct http_exchange *x)
{
    const struct admin_config *cfg = conn_user(x->conn);
    if (conn_draining(x->conn)) {
        return http_respond_text(x, 503, "not ready\n");
    }
    SCOPED_BUF(why, NOTES_BYTES_MAX);
    SCOPED_BUF(text, 2 * NOTES_BYTES_MAX);
    bool ready = cfg->ready(cfg->user, &why);
    if (cfg->ready_without_majority != NULL && admin_excludes_majority(x)) {
        ready = cfg->ready_without_majority(cfg->user);
    }
    TRY(buf_append_str(&text, ready ? "ready\n" : "not ready\n"));
    TRY(buf_append_slice(&text, buf_slice(&why)));
    if (cfg->notes != NULL) {
        cfg->notes(cfg->user, &text);
    }
    return http_respond(x, ready ? 200 : 503, HTTP_TEXT_TYPE, buf_slice(&text));
}

static enum err admin_serve(struct http_exchange *x)
{
    const struct slice path = x->request.path;
    if (!http_is_get(x)) {
        TRY(http_answer_field(x, "Allow", "GET, HEAD"));
        return http_respond_text(x, 405, "GET only\n");
    }
    if (slice_eq_str(path, "/metrics")) {
        return admin_metrics(x);
    }
    if (slice_eq_str(path, "/healthz")) {
        return http_respond_text(x, 200, "alive\n");
    }
    if (slice_eq_str(path, "/readyz")) {
        return admin_readyz(x);
    }
    return http_respond_text(x, 404, "/metrics /healthz /readyz\n");
}

const struct http_server admin_server = {
    .proto = HTTP_SERVER_PROTO("admin"),
    .serve = admin_serve,
    .probes = true,
};
