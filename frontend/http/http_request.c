#include "frontend/http/http_request.h"

#include "frontend/http/http_field.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define TOO_LARGE "The body is too large."

void http_request_init(struct http_request *r, size_t body_bytes_max)
{
    *r = (struct http_request){.stage = HTTP_REQUEST_HEAD, .framing = {.strict = true}};
    buf_init(&r->head, HTTP_HEAD_BYTES_MAX);
    buf_init(&r->body, body_bytes_max);
}

void http_request_fini(struct http_request *r)
{
    buf_wipe(&r->head);
    buf_wipe(&r->body);
}

static enum err request_refuse(struct http_request *r, unsigned status, const char *why)
{
    r->refusal = status;
    r->why = why;
    if (status == 413 || status == 414 || status == 431) {
        return ERR_LIMIT;
    }
    return ERR_HERE(ERR_PROTOCOL);
}

/* --- the head, when all of it is there --- */

static struct slice head_line_take(struct slice *io_lines)
{
    struct slice line = piece_cut(io_lines, '\n');
    if (line.n > 0 && line.p[line.n - 1] == '\r') {
        line.n--;
    }
    return line;
}

static bool is_printable_without(struct slice text, const char *excluded)
{
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] <= ' ' || text.p[i] > '~' || strchr(excluded, text.p[i]) != NULL) {
            return false;
        }
    }
    return true;
}

/* request-target = origin-form / absolute-form */
static enum err target_read(struct http_request *r, struct slice target)
{
    if (!is_printable_without(target, "#")) {
        return request_refuse(r, 400, "The URL has a character that must be percent-encoded.");
    }
    r->path = piece_cut(&target, '?');
    r->query = target;
    if (slice_istarts_with(r->path, "http://") || slice_istarts_with(r->path, "https://")) {
        const struct slice rest = slice_sub(r->path, slice_find(r->path, ':') + 3, r->path.n);
        r->host = slice_sub(rest, 0, slice_find(rest, '/'));
        r->path = slice_sub(rest, r->host.n, rest.n);
        if (r->path.n == 0) {
            r->path = slice_str("/");
        }
    }
    if (r->path.n == 0 || r->path.p[0] != '/') {
        return request_refuse(r, 400, "The path must begin with a slash.");
    }
    return OK;
}

static size_t fields_named(struct slice lines, const char *name)
{
    size_t n = 0;
    for (struct slice value; http_field_next(&lines, name, &value);) {
        n++;
    }
    return n;
}

static enum err fields_check(struct http_request *r)
{
    static const char *const single[] = {
        "Host", "Content-Length", "Transfer-Encoding", "Content-Type", "Authorization", "Origin", "Expect"};
    struct slice lines = r->fields;
    for (struct slice line = head_line_take(&lines); line.n > 0; line = head_line_take(&lines)) {
        if (!http_field_line_valid(line)) {
            return request_refuse(r, 400, "A header field is not of the form `Name: value`.");
        }
    }
    for (size_t i = 0; i < sizeof(single) / sizeof(single[0]); i++) {
        if (fields_named(r->fields, single[i]) > 1) {
            return request_refuse(r, 400, "A header field that may appear only once appears twice.");
        }
    }
    return OK;
}

/* The host of an absolute URL counts before the field (RFC 9112, 3.2.2). */
static enum err host_field_read(struct http_request *r, bool http_1_1)
{
    if (http_1_1 && fields_named(r->fields, "Host") == 0) {
        return request_refuse(r, 400, "HTTP/1.1 requires the Host header field.");
    }
    if (r->host.n == 0) {
        r->host = http_request_field(r, "Host");
    }
    if (!is_printable_without(r->host, "\"#,/<>?@\\^`{|}")) {
        return request_refuse(r, 400, "The host is not a valid host name.");
    }
    return OK;
}

static enum err framing_read(struct http_request *r, bool http_1_1)
{
    uint64_t length = 0;
    const bool has_length = fields_named(r->fields, "Content-Length") > 0;
    if (fields_named(r->fields, "Transfer-Encoding") > 0) {
        if (has_length || !http_1_1) {
            return request_refuse(r, 400, "Transfer-Encoding cannot be combined with Content-Length or with HTTP/1.0.");
        }
        if (!slice_ieq_str(http_request_field(r, "Transfer-Encoding"), "chunked")) {
            return request_refuse(r, 501, "The only supported Transfer-Encoding is chunked.");
        }
        http_body_in_chunks(&r->framing, HTTP_HEAD_BYTES_MAX + r->body.limit_bytes);
        return OK;
    }
    if (has_length && slice_u64(http_request_field(r, "Content-Length"), &length) != OK) {
        return request_refuse(r, 400, "Content-Length is not a number.");
    }
    if (length > r->body.limit_bytes) {
        return request_refuse(r, 413, TOO_LARGE);
    }
    http_body_by_length(&r->framing, length);
    return OK;
}

static enum err wishes_read(struct http_request *r)
{
    const struct slice expect = http_request_field(r, "Expect");
    r->keep_alive = !http_field_lists(r->fields, "Connection", "close");
    r->expects_continue = slice_ieq_str(expect, "100-continue");
    if (expect.n > 0 && !r->expects_continue) {
        return request_refuse(r, 417, "The only supported Expect value is 100-continue.");
    }
    return OK;
}

/* request-line = method SP request-target SP HTTP-version */
static enum err head_parse(struct http_request *r)
{
    struct slice lines = buf_slice(&r->head);
    struct slice version = head_line_take(&lines);
    r->method = piece_cut(&version, ' ');
    const struct slice target = piece_cut(&version, ' ');
    if (!http_token_valid(r->method) || (!r->lenient && !slice_eq_str(slice_sub(version, 0, 5), "HTTP/"))) {
        return request_refuse(r, 400, "The first line is not of the form `GET /path HTTP/1.1`.");
    }
    TRY(target_read(r, target));
    if (r->lenient) {
        return OK;
    }
    const bool http_1_1 = slice_eq_str(version, "HTTP/1.1");
    if (!http_1_1 && !slice_eq_str(version, "HTTP/1.0")) {
        return request_refuse(r, 505, "This server supports only HTTP/1.0 and HTTP/1.1.");
    }
    r->fields = lines;
    TRY(fields_check(r));
    TRY(host_field_read(r, http_1_1));
    TRY(framing_read(r, http_1_1));
    if (http_1_1) {
        return wishes_read(r);
    }
    return OK;
}

/* --- gathering --- */

/* Appends up to the end of a line. */
static enum err head_append(struct http_request *r, struct slice *input)
{
    const struct slice part = slice_sub(*input, 0, slice_find(*input, '\n') + 1);
    if (r->head.len == 0 && !http_token_valid(slice_sub(part, 0, 1))) {
        return request_refuse(r, 400, "This is not an HTTP request."); /* TLS, perhaps, which may never end a line */
    }
    if (part.n > HTTP_HEAD_BYTES_MAX - r->head.len) {
        if (slice_find(buf_slice(&r->head), '\n') == r->head.len) {
            return request_refuse(r, 414, "The URL is too long.");
        }
        return request_refuse(r, 431, "The header is too large.");
    }
    TRY(buf_append_slice(&r->head, part));
    *input = slice_sub(*input, part.n, input->n);
    return OK;
}

static bool head_ends_with(const struct http_request *r, const char *end)
{
    const struct slice head = buf_slice(&r->head);
    return slice_eq_str(slice_sub(head, head.n - size_min(head.n, strlen(end)), head.n), end);
}

static enum err head_feed(struct http_request *r, struct slice *input)
{
    while (input->n > 0) {
        if (r->head.len == 0 && (input->p[0] == '\r' || input->p[0] == '\n')) { /* RFC 9112, 2.2 */
            *input = slice_sub(*input, 1, input->n);
            continue;
        }
        TRY(head_append(r, input));
        if (!r->lenient && head_ends_with(r, "\n") && !head_ends_with(r, "\r\n")) {
            return request_refuse(r, 400, "Lines must end in CRLF.");
        }
        if (head_ends_with(r, "\n\r\n") || head_ends_with(r, "\n\n")) {
            TRY(head_parse(r));
            r->stage = HTTP_REQUEST_BODY;
            break;
        }
    }
    return OK;
}

static enum err content_feed(struct http_request *r, struct slice *input)
{
    const enum err e = http_body_feed(&r->framing, input, &r->body);
    if (e == ERR_LIMIT) {
        return request_refuse(r, 413, TOO_LARGE);
    }
    if (e == ERR_PROTOCOL) {
        return request_refuse(r, 400, "A chunk of the body is not well-formed.");
    }
    return e;
}

enum err http_request_feed(struct http_request *r, struct slice *input)
{
    enum err e;
    if (r->stage == HTTP_REQUEST_HEAD) {
        e = head_feed(r, input);
    } else {
        e = content_feed(r, input);
    }
    if (e == ERR_NOMEM) {
        (void)!request_refuse(r, 503, "The server is short of memory.");
    }
    if (e == OK && r->stage == HTTP_REQUEST_BODY && r->framing.stage == HTTP_BODY_COMPLETE) {
        r->stage = HTTP_REQUEST_COMPLETE;
    }
    return e;
}

/* --- reading a request --- */

struct slice http_request_field(const struct http_request *r, const char *name)
{
    return http_field_find(r->fields, name);
}

struct slice http_request_host_name(const struct http_request *r)
{
    if (slice_istarts_with(r->host, "[")) {
        return slice_sub(r->host, 0, slice_find(r->host, ']') + 1);
    }
    struct slice name = slice_sub(r->host, 0, slice_find(r->host, ':'));
    if (name.n > 0 && name.p[name.n - 1] == '.') {
        name.n--;
    }
    return name;
}

static enum err escapes_decode(struct slice text, uint8_t plus, struct buf *out)
{
    for (size_t i = 0; i < text.n; i++) {
        int octet = text.p[i];
        if (octet == '+') {
            octet = plus;
        } else if (octet == '%') {
            octet = hex_octet(text, i + 1);
            i += 2;
        }
        if (octet <= 0) {
            return ERR_INVAL;
        }
        TRY(buf_append_u8(out, (uint8_t)octet));
    }
    return OK;
}

enum err http_percent_encode(struct buf *out, struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = ascii_lower(text.p[i]);
        if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_' || c == '~') {
            TRY(buf_append_u8(out, text.p[i]));
        } else {
            TRY(buf_printf(out, "%%%02X", text.p[i]));
        }
    }
    return OK;
}

enum err http_percent_decode(struct slice text, struct buf *out)
{
    return escapes_decode(text, '+', out);
}

enum err http_query_next(struct slice *io_query, struct buf *name, struct buf *value)
{
    while (io_query->n > 0) {
        struct slice pair = piece_cut(io_query, '&');
        if (pair.n > 0) {
            buf_reset(name);
            buf_reset(value);
            TRY(escapes_decode(piece_cut(&pair, '='), ' ', name));
            return escapes_decode(pair, ' ', value);
        }
    }
    return ERR_NOTFOUND;
}

struct slice http_query_find(struct slice query, const char *name)
{
    while (query.n > 0) {
        struct slice pair = piece_cut(&query, '&');
        if (slice_ieq_str(piece_cut(&pair, '='), name)) {
            return pair;
        }
    }
    return query;
}
