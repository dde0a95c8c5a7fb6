#include "frontend/http/http_response.h"

#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define LINES_BYTES_MAX 65536 /* header fields and chunk sizes together */

/* status-line = HTTP-version SP status-code SP [ reason-phrase ] */
static enum err on_status_line(struct http_response *h, struct slice line)
{
    if (!slice_istarts_with(piece_take(&line, ' '), "HTTP/1.") || slice_u64(piece_take(&line, ' '), &h->status) != OK) {
        return ERR_PROTOCOL;
    }
    if (h->fields != NULL) {
        buf_reset(h->fields); /* those of an interim response */
    }
    h->stage = HTTP_FIELDS;
    return OK;
}

static enum http_stage stage_after_fields(const struct http_response *h)
{
    if (h->status / 100 == 1) { /* an interim response */
        return HTTP_STATUS_LINE;
    }
    if (h->status == 204) { /* No Content */
        return HTTP_COMPLETE;
    }
    if (h->chunked) {
        return HTTP_CHUNK_SIZE;
    }
    if (!h->has_length) {
        return HTTP_BODY_UNTIL_CLOSE;
    }
    if (h->left_bytes == 0) {
        return HTTP_COMPLETE;
    }
    return HTTP_BODY_BY_LENGTH;
}

static enum err on_length(struct http_response *h, struct slice value)
{
    uint64_t length = 0;
    if (slice_u64(value, &length) != OK || (h->has_length && length != h->left_bytes)) {
        return ERR_PROTOCOL;
    }
    h->has_length = true;
    h->left_bytes = length;
    return OK;
}

static enum err on_field(struct http_response *h, struct slice line)
{
    if (line.n == 0) {
        h->stage = stage_after_fields(h);
        return OK;
    }
    if (h->fields != NULL) {
        TRY(buf_append_slice(h->fields, line));
        TRY(buf_append_u8(h->fields, '\n'));
    }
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
            return ERR_PROTOCOL;
        }
        h->chunked = true;
    }
    return OK;
}

/* 1*HEXDIG [ chunk-ext ]; trailers behind the last chunk are not waited for. */
static enum err on_chunk_size(struct http_response *h, struct slice line)
{
    struct slice digits = piece_take(&line, ';');
    if (digits.n == 0 || digits.n > 16) {
        return ERR_PROTOCOL;
    }
    h->left_bytes = 0;
    for (size_t i = 0; i < digits.n; i++) {
        int digit = hex_value(digits.p[i]);
        if (digit < 0) {
            return ERR_PROTOCOL;
        }
        h->left_bytes = h->left_bytes * 16 + (unsigned)digit;
    }
    h->stage = h->left_bytes > 0 ? HTTP_CHUNK_DATA : HTTP_COMPLETE;
    return OK;
}

static enum err on_chunk_end(struct http_response *h, struct slice line)
{
    if (line.n > 0) {
        return ERR_PROTOCOL;
    }
    h->stage = HTTP_CHUNK_SIZE;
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

static enum err take_data(struct http_response *h, struct slice *input, enum http_stage after)
{
    size_t n = (size_t)u64_min(input->n, h->left_bytes);
    TRY(buf_append(h->body, input->p, n));
    *input = slice_sub(*input, n, input->n);
    h->left_bytes -= n;
    if (h->left_bytes == 0) {
        h->stage = after;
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
    case HTTP_BODY_BY_LENGTH:
        return take_data(h, input, HTTP_COMPLETE);
    case HTTP_BODY_UNTIL_CLOSE:
        h->left_bytes = input->n;
        return take_data(h, input, HTTP_BODY_UNTIL_CLOSE);
    case HTTP_CHUNK_SIZE:
        return take_line(h, input, on_chunk_size);
    case HTTP_CHUNK_DATA:
        return take_data(h, input, HTTP_CHUNK_END);
    case HTTP_CHUNK_END:
        return take_line(h, input, on_chunk_end);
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

struct slice http_response_field(const struct http_response *h, const char *name)
{
    for (struct slice rest = buf_slice(h->fields); rest.n > 0;) {
        struct slice line = piece_cut(&rest, '\n');
        if (slice_ieq_str(piece_take(&line, ':'), name)) {
            return slice_trim(line);
        }
    }
    return slice_str("");
}
