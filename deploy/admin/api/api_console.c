#include "deploy/admin/api/api_console.h"

#include "proto/base/scope.h"

#define INDEX_PATH "/index.html"
#define INDEX_BYTES_MAX (64 * 1024)

/* Whatever text reaches a page, the browser runs only these files, and talks only to this server. */
#define POLICY                                                                                                         \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "   \
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

static const struct console_file *console_file_find(struct slice path)
{
    if (path.n == 0 || slice_eq_str(path, "/")) {
        path = slice_str(INDEX_PATH);
    }
    for (const struct console_file *f = console_files; f->path != NULL; f++) {
        if (slice_eq_str(path, f->path)) {
            return f;
        }
    }
    return NULL;
}

/* The browser may have asked for the base without a slash at its end, and a proxy may hide that. So the page names its
 * files by their whole paths. */
static enum err index_serve(struct http_exchange *x, const struct console_file *f, const char *base)
{
    SCOPED_BUF(page, INDEX_BYTES_MAX);
    for (struct slice rest = {f->bytes, f->n}; rest.n > 0;) {
        const bool names_file = slice_istarts_with(rest, " href=\"") || slice_istarts_with(rest, " src=\"");
        const size_t n = names_file ? slice_find(rest, '"') + 1 : 1;
        TRY(buf_append(&page, rest.p, n));
        if (names_file) {
            TRY(buf_printf(&page, "%s/", base));
        }
        rest = slice_sub(rest, n, rest.n);
    }
    return http_respond(x, 200, f->type, buf_slice(&page));
}

enum err api_console_serve(struct http_exchange *x, const char *base)
{
    const struct console_file *f = console_file_find(x->request.path);
    if (f == NULL) {
        return http_respond_text(x, 404, "not found\n");
    }
    if (!http_is_get(x)) {
        TRY(http_answer_field(x, "Allow", "GET, HEAD"));
        return http_respond_text(x, 405, "only GET and HEAD are allowed\n");
    }
    TRY(http_answer_field(x, "Content-Security-Policy", POLICY));
    TRY(http_answer_field(x, "Cross-Origin-Opener-Policy", "same-origin"));
    TRY(http_answer_field(x, "Referrer-Policy", "no-referrer"));
    /* The browser asks each time, so that it has the new files at once after an upgrade. */
    TRY(http_answer_field(x, "Cache-Control", "no-cache"));
    if (base[0] != '\0' && strcmp(f->path, INDEX_PATH) == 0) {
        return index_serve(x, f, base);
    }
    TRY(http_answer_field(x, "ETag", f->etag));
    if (slice_eq_str(http_request_field(&x->request, "If-None-Match"), f->etag)) {
        return http_respond(x, 304, NULL, slice_str(""));
    }
    return http_respond(x, 200, f->type, (struct slice){f->bytes, f->n});
}
