#include "frontend/http/http_response.h"

#include "frontend/http/http_field.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/message/message.h"

#define LINES_BYTES_MAX 65536     /* header fields and chunk sizes together */
#define BODY_BYTES_A_LINE_BYTE 64 /* a large document may have more chunk sizes */

/* status-line = HTTP-version SP status-code SP [ reason-phrase ] */
static enum err on_status_line(struct http_response *h, struct slice line)
{
    h->closing = !slice_istarts_with(line, "HTTP/1.1");
    if (!slice_istarts_with(piece_take(&line, ' '), "HTTP/1.") || slice_u64(piece_take(&line, ' '), &h->status) != OK) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    if (h->fields != NULL) {
        buf_reset(h->fields); /* those of an interim response */
    }
    h->stage = HTTP_FIELDS;
    return OK;
}

static enum http_stage stage_after_fields(struct http_response *h)
{
    if (h->status / 100 == 1) { /* an interim response */
        return HTTP_STATUS_LINE;
    }
    if (h->status == 204 || h->to_connect) { /* 204: No Content */
        return HTTP_COMPLETE;
    }
    if (h->status >= 300 && h->error_body != NULL) {
        h->body = h->error_body;
    }
    if (h->chunked) {
        http_body_in_chunks(&h->framing,
                            size_max(LINES_BYTES_MAX - h->line_bytes, h->body->limit_bytes / BODY_BYTES_A_LINE_BYTE));
        return HTTP_BODY;
    }
    if (!h->has_length) {
        return HTTP_BODY_UNTIL_CLOSE;
    }
    if (h->length == 0) {
        return HTTP_COMPLETE;
    }
    http_body_by_length(&h->framing, h->length);
    return HTTP_BODY;
}

static enum err on_length(struct http_response *h, struct slice value)
{
    uint64_t length = 0;
    if (slice_u64(value, &length) != OK || (h->has_length && length != h->length)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    h->has_length = true;
    h->length = length;
    return OK;
}

static enum err on_field(struct http_response *h, struct slice line)
{
    if (line.n == 0) {
        h->stage = stage_after_fields(h);
        return OK;
    }
    if (h->to_connect) {
        return OK;
    }
    if (h->fields != NULL) {
        TRY(buf_append_slice(h->fields, line));
        TRY(buf_append_u8(h->fields, '\n'));
    }
    h->closing = h->closing || http_field_lists(line, "Connection", "close");
    struct slice name = piece_take(&line, ':');
    struct slice value = piece_take(&line, ';');
    if (slice_ieq_str(name, "Content-Length")) {
        return on_length(h, value);
    }
    if (slice_ieq_str(name, "Content-Type")) {
        h->plain_text = slice_ieq_str(value, "text/plain");
    }
    if (slice_ieq_str(name, "Transfer-Encoding")) {
        if (!slice_ieq_str(value, "chunked")) {
            return ERR_HERE(ERR_PROTOCOL);
        }
        h->chunked = true;
    }
    return OK;
}

static enum err take_line(struct http_response *h, struct slice *input,
                          enum err (*handle)(struct http_response *h, struct slice line))
{
    size_t n = slice_find(*input, '\n');
    if (h->line_bytes + n >= LINES_BYTES_MAX) {
        return ERR_LIMIT;
    }
    if (n == input->n) {
        return OK;
    }
    h->line_bytes += n + 1;
    return handle(h, piece_take(input, '\n'));
}

static enum err take_body(struct http_response *h, struct slice *input)
{
    TRY(http_body_feed(&h->framing, input, h->body));
    if (h->framing.stage == HTTP_BODY_COMPLETE) {
        h->stage = HTTP_COMPLETE;
    }
    return OK;
}

static enum err take_next(struct http_response *h, struct slice *input)
{
    switch (h->stage) {
    case HTTP_STATUS_LINE:
        return take_line(h, input, on_status_line);
    case HTTP_FIELDS:
        return take_line(h, input, on_field);
    case HTTP_BODY:
        return take_body(h, input);
    case HTTP_BODY_UNTIL_CLOSE:
        http_body_by_length(&h->framing, input->n);
        return http_body_feed(&h->framing, input, h->body);
    case HTTP_COMPLETE:
        break;
    }
    return OK;
}

enum err http_response_feed(struct http_response *h, struct slice *input)
{
    size_t before = SIZE_MAX;
    while (input->n > 0 && input->n < before) {
        before = input->n;
        TRY(take_next(h, input));
    }
    return OK;
}

bool http_response_body_overflowed(const struct http_response *h)
{
    return h->framing.stage == HTTP_BODY_BY_LENGTH || h->framing.stage == HTTP_CHUNK_DATA;
}

struct slice http_response_field(const struct http_response *h, const char *name)
{
    return http_field_find(buf_slice(h->fields), name);
}

/* Retry-After = HTTP-date / delay-seconds. The usual form of HTTP-date is one of RFC 5322. */
int64_t http_retry_after_s(struct slice field, int64_t now_s)
{
    uint64_t seconds = 0;
    int64_t at_s;
    int16_t zone_min;
    if (slice_u64(field, &seconds) != OK && field.n > 0 && msg_date_parse_zone(field, &at_s, &zone_min) == OK &&
        at_s > now_s) {
        seconds = (uint64_t)(at_s - now_s);
    }
    return (int64_t)u64_min(seconds, HTTP_RETRY_AFTER_S_MAX);
}
